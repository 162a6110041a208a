import { useState } from "preact/hooks";
import { api, ok } from "../../api/client";
import { Field, Form } from "../../kit";
import { operator } from "../../session";
import { useStore } from "../../store";
import "./signin.css";

/** The page that sluice auth login opens. It is not in the navigation. */
export const terminal = { path: "/terminal", title: "Sign in a terminal", view: Terminal };

function Terminal() {
  const who = useStore(operator);
  const [done, setDone] = useState(false);
  const approve = async ({ code = "" }) => {
    await ok(api.POST("/api/v1/session:approve", { body: { code } }));
    setDone(true);
  };
  return (
    <section class="signin-terminal">
      <h1>{terminal.title}</h1>
      {done ? <p role="status">Your terminal is signed in. You can close this tab.</p> : (
        <Form submit="Sign in the terminal" onSubmit={approve}>
          <p>
            The terminal will act as <strong>{who?.display_name}</strong> with the {who?.role} role. Only enter a code
            that you got by running <code>sluice auth login</code> yourself. Never enter a code that someone sent you.
          </p>
          <Field name="code" label="Code" placeholder="XXXX-XXXX-XXXX" required autoFocus />
        </Form>
      )}
    </section>
  );
}
