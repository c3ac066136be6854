// Runs one attack, and shows the page that it is alive. The page ends a worker that falls silent.

// These imports are dynamic because Firefox reports no error when a worker's static import fails.
const imports = Promise.all([import('./attack.js'), import('./tasks.js')]);

const NAMED_CALLS = 500; // most endless loops begin in one of the first calls; to announce all calls would take too long

function canEvaluate() {
  try {
    return new Function('return true')();
  } catch {
    return false;
  }
}

function run({ name, source }, [{ attack }, { TASKS }]) {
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
}

onmessage = ({ data }) => imports.then(modules => run(data, modules)).catch(reportError);
