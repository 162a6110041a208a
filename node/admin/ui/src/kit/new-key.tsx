import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Copy } from "./button";
import { Dialog } from "./dialog";
import { Time } from "./time";

/** The key that a form has made. While it is waiting, the form must stay open, or the secret would reach nobody. */
export function useNewKey<Key>() {
  const [made, setMade] = useState<Key>();
  const [waiting, setWaiting] = useState(false);
  const receive = async (call: Promise<Key>) => {
    setWaiting(true);
    try {
      setMade(await call);
    } finally {
      setWaiting(false);
    }
  };
  return { made, waiting, receive };
}

interface SecretProps {
  title: string;
  of: { key?: string; state_reason?: string };
  onClose: () => void;
  children: ComponentChildren;
}

/** Shows a new key, which cannot be shown again. Only Done closes it, and asks first when the key was not copied. */
export function Secret({ title, of: k, onClose, children }: SecretProps) {
  const [copied, setCopied] = useState(false);
  const [warned, setWarned] = useState(false);
  const close = () => (copied || warned ? onClose() : setWarned(true));
  return (
    <Dialog title={title} onClose={close} keep>
      <p>Copy this key now. You cannot view it again.</p>
      <div class="command" onClickCapture={() => setCopied(true)} onCopy={() => setCopied(true)}>
        <code>{k.key}</code><Copy text={k.key ?? ""} label="Copy key" />
      </div>
      {k.state_reason ? <p><strong>Requests with this key are rejected at present.</strong> {k.state_reason}</p> : children}
      {warned && !copied && <p role="alert"><strong>You have not copied the key.</strong> Select Done again to close anyway.</p>}
      <div class="buttons"><button type="button" class="main" onClick={close}>Done</button></div>
    </Dialog>
  );
}

/** Says what a rotation does to the secret that an earlier rotation has left valid until a time. */
export function EndsOverlap({ until }: { until: string }) {
  return (
    <p>
      <strong>Rotating again ends the old key at once.</strong> It is from before the last rotation, and would work
      until <Time at={until} />. If it is still in use, create a new key instead, and revoke this one later.
    </p>
  );
}

/** Whether a key gets 401, also with a new secret. */
export function hasEnded({ state }: { state?: string }): boolean {
  return state === "expired" || state === "revoked" || state === "disabled";
}
