const js = require("@eslint/js");
const globals = require("globals");

const PARSES_MARKUP = "/^(innerHTML|outerHTML|insertAdjacentHTML|setHTMLUnsafe|createContextualFragment|srcdoc|DOMParser)$/";

module.exports = [
  js.configs.recommended,
  {
    rules: {
      eqeqeq: "error",
      "no-eval": "error",
      "no-new-func": "error",
      "no-var": "error",
      "prefer-const": ["error", { destructuring: "all" }],
      "max-len": ["error", 140],
    },
  },
  {
    files: ["src/**/*.js"],
    languageOptions: { globals: globals.browser },
    rules: {
      "no-restricted-syntax": ["error", {
        selector: `Identifier[name=${PARSES_MARKUP}]`,
        message: "Build elements with h(), so that text stays text.",
      }, {
        selector: "AssignmentExpression[left.property.name=/^(textContent|innerText)$/], Property[key.name=/^(textContent|innerText)$/]",
        message: "Set text with fill(), which escapes it.",
      }],
    },
  },
  { files: ["tests/**/*.{mjs,cjs}"], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
