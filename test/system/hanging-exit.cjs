// For `node --require`: SIGUSR2 causes a fatal error, while a thread is too busy to let the process exit.
const { pbkdf2 } = require('node:crypto');

process.on('SIGUSR2', () => {
  pbkdf2('', '', 2e9, 1e6, 'sha256', console.log);
  throw new Error('a fault for the test');
});
