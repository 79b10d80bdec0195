"use strict";

module.exports = [
  {
    files: ["**/*.js", "**/*.mjs"],
    languageOptions: {
      sourceType: "commonjs",
      globals: { Buffer: "readonly", console: "readonly", process: "readonly", setTimeout: "readonly" },
    },
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: {
      "array-callback-return": "error",
      eqeqeq: "error",
      "no-constant-condition": "error",
      "no-dupe-keys": "error",
      "no-fallthrough": "error",
      "no-redeclare": "error",
      "no-self-assign": "error",
      "no-undef": "error",
      "no-unreachable": "error",
      "no-unsafe-finally": "error",
      "no-unused-vars": "error",
      "no-use-before-define": ["error", { functions: false }],
      "no-var": "error",
      "prefer-const": "error",
      strict: ["error", "global"],
      "use-isnan": "error",
      "valid-typeof": "error",
    },
  },
  {
    // The dashboard runs in a browser.
    files: ["src/**/*.mjs"],
    languageOptions: {
      sourceType: "module",
      globals: Object.fromEntries(
        ("AbortSignal atob btoa clearTimeout crypto document fetch FormData isSecureContext localStorage location "
          + "matchMedia Node TextDecoder TextEncoder URLSearchParams window").split(" ").map(name => [name, "readonly"])),
    },
  },
];
