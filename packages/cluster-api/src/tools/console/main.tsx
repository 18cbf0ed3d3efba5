import { render } from 'preact';
import { App } from './app/app.tsx';
import { guardDrafts } from './state/drafts.ts';
import { applyTheme, storedTheme } from './state/theme.ts';

applyTheme(storedTheme());
guardDrafts();
render(<App />, document.getElementById('console') ?? document.body);
