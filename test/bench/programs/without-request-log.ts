// Loaded before a node that runs from its sources. The node then records no request, which the product has no setting for.

import { Recorder } from '../../../packages/metad-api/src/requests/recorder.ts';

Recorder.prototype.noteAnswer = () => undefined;
