// The rules for the k6 scripts. make lint runs them with the web UI's ESLint.
import js from '../../node/admin/ui/node_modules/@eslint/js/src/index.js';

export default [
  js.configs.recommended,
  {
    languageOptions: {
      globals: {
        __ENV: 'readonly',
        console: 'readonly',
        open: 'readonly',
        setTimeout: 'readonly',
        clearTimeout: 'readonly',
      },
    },
  },
];
