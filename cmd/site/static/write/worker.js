// Runs one attack, and shows the page that it is alive. The page ends a worker that falls silent.
import { attack } from './attack.js';
import { TASKS } from './tasks.js';

const NAMED_CALLS = 500; // most endless loops begin in one of the first calls; to announce all calls would take too long

function canEvaluate() {
  try {
    return new Function('return true')();
  } catch {
    return false;
  }
}

onmessage = ({ data: { name, source } }) => {
  if (!canEvaluate()) {
    const sentence = 'This site’s Content-Security-Policy doesn’t let it run your code. ' +
      "Ask whoever published the site to add `'unsafe-eval'` to `script-src`.";
    return postMessage({ result: { outcome: 'error', sentence, isBlocked: true } });
  }
  let calls = 0, lastSign = 0;
  postMessage({ running: 'The code outside of your functions' });
  const onCall = called => {
    if (++calls <= NAMED_CALLS) return postMessage({ running: `\`${called}\`` });
    if (performance.now() - lastSign < 50) return;
    lastSign = performance.now();
    postMessage({ running: 'One of your functions', calls });
  };
  postMessage({ result: attack(TASKS[name], source, onCall, verdict => postMessage({ verdict })) });
};
