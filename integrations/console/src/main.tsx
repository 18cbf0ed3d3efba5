import { render } from 'preact';
import { App } from './app/app.tsx';
import { guardDrafts } from './state/drafts.ts';
import { applyTheme, storedTheme } from './state/theme.ts';

// The web console: a Preact app that `bundle.mjs` builds with Vite into `dist/console/`, and that each node serves on
// its manage port (cluster-api's api/ports/console-files.ts). It uses only the public API, through the typed client.
//
// It is in this package, not in metad-api, because it shows the cluster and shares `tools/shared/` with metadctl. It
// has its own tsconfig.json with the browser's types, and the build fails if it imports a module of Node.js.

applyTheme(storedTheme());
guardDrafts();
render(<App />, document.getElementById('console') ?? document.body);
