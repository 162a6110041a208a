import type { ComponentChildren } from "preact";
import { LocationProvider, useLocation } from "preact-iso";
import { useErrorBoundary, useLayoutEffect } from "preact/hooks";
import { Frame } from "./frame/frame";
import { useScroll } from "./frame/scroll";
import { Empty, Failure } from "./kit";
import { Toasts } from "./kit/toast";
import { pages } from "./pages";
import { SignIn } from "./pages/signin";
import { terminal } from "./pages/signin/terminal";
import { away, operator } from "./session";
import { useStore } from "./store";

export function App() {
  return (
    <LocationProvider scope="/ui">
      <View />
      <Toasts />
    </LocationProvider>
  );
}

/** The page that the address names, or the sign-in, which returns to it. */
function View() {
  const who = useStore(operator);
  const last = useStore(away);
  const { path } = useLocation();
  useScroll();
  const [, , name = "", ...rest] = path.split("/");
  const page = [...pages, terminal].find((p) => p.path === `/${name}`);
  const id = decode(rest.join("/"));
  const title = id ?? page?.title ?? "Not found";
  useLayoutEffect(() => { // before the effects of the page, which may know a better title
    document.title = `${who ? title : "Sign in"} · sluice`;
  }, [who, title]);
  const shown = who ?? last;
  return (
    <>
      {!who && <SignIn />}
      {shown && (
        <Frame key={shown.name} at={page?.path ?? ""} hidden={!who}>
          {page ? <Guarded key={`${page.path}/${id ?? ""}`}><page.view id={id} /></Guarded> : (
            <Empty title="Page not found"><p><a href="/ui/">Go to the overview</a></p></Empty>
          )}
        </Frame>
      )}
    </>
  );
}

/** Catches the errors of a page, so that the others keep working. */
function Guarded({ children }: { children: ComponentChildren }) {
  const [error, retry] = useErrorBoundary((e) => console.error(e)) as [Error | undefined, () => void];
  return <>{error ? <Failure error={error} retry={retry} /> : children}</>;
}

function decode(text: string): string | undefined {
  try {
    return text ? decodeURIComponent(text) : undefined;
  } catch {
    return text; // a % that is not an escape
  }
}
