import { render } from "preact";
import { api } from "./api/client";
import { isChange } from "./api/submission";
import { App } from "./app";
import { toastWarnings } from "./kit/toast";
import "./styles/tokens.css";
import "./styles/base.css";
import "./styles/frame.css";
import "./styles/kit.css";

api.use({
  onResponse: ({ request, response }) => {
    if (response.ok && isChange(request)) toastWarnings(response);
  },
});

const root = document.getElementById("app");
if (root) render(<App />, root);
