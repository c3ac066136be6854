// Downloads the nodes and records the story, outside the thread of the page. The worker closes itself, because
// Worker.terminate can crash Chromium's tab while the program is compiling.

// These imports are dynamic because Firefox reports no error when a worker's static import fails.
const imports = Promise.all([import('../download.js'), import('./recorder.js'), import('../wasm_exec.js')]);
imports.catch(error => {
  reportError(error);
  close();
});

onmessage = async ({ data: { seed } }) => {
  const [{ describeFailure, download }, { record }] = await imports;
  try {
    const program = await download(share => postMessage({ share }));
    await record(program, seed, step => postMessage({ step }));
  } catch (error) {
    postMessage({ error: describeFailure(error) });
  }
  close();
};
