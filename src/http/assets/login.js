// The login form.

import { call } from "./api.js";
import { form } from "./dialog.js";
import { field, h, input } from "./dom.js";
import { t } from "./language.js";
import { heading } from "./view.js";

/** @param {() => Promise<void>} done */
export function loginPage(done) {
  const user = input({ required: true, autocomplete: "username" });
  const secret = input({ required: true, type: "password", autocomplete: "current-password" });
  const fields = [field("User", user), field("Secret", secret, "The access key and secret key of a user of this cluster.")];
  return [h("section", "card login", heading(t("Log in")), form(fields, [h("button", "primary", t("Log in"))], async () => {
    await call("POST", "/session", { user: user.value, secret: secret.value });
    await done();
  }))];
}
