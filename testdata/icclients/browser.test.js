// Pages in headless Chromium: one that a canister serves, and those of development servers.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join, resolve } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { IDL } from '@icp-sdk/core/candid';
import { buildSync } from 'esbuild';
import { Replicas, workspace } from './cluster.js';

const script = buildSync({ entryPoints: ['page.js'], bundle: true, format: 'esm', minify: true, write: false }).outputFiles[0].text;
const html = `<!doctype html><meta charset="utf-8"><script type="module">${script}</script>`;

// frontend returns a canister that answers every http_request with the page.
function frontend() {
  const type = IDL.Record({ status_code: IDL.Nat16, headers: IDL.Vec(IDL.Tuple(IDL.Text, IDL.Text)), body: IDL.Vec(IDL.Nat8) });
  const reply = IDL.encode([type], [{ status_code: 200, headers: [['Content-Type', 'text/html']], body: new TextEncoder().encode(html) }]);
  return `(module (import "ic0" "msg_reply_data_append" (func $append (param i32 i32))) (import "ic0" "msg_reply" (func $reply))
    (memory 16) (data (i32.const 0) "${Buffer.from(reply).toString('hex').replace(/../g, '\\$&')}")
    (func (export "canister_query http_request") (call $append (i32.const 0) (i32.const ${reply.length})) (call $reply)))`;
}

const space = workspace();
let replicas;
const server = createServer(async (request, response) => {
  if (request.url === '/report') server.emit('report', await json(request));
  response.writeHead(request.url.startsWith('/api') ? 404 : 200, { 'Content-Type': 'text/html' }).end(html);
});

before(async () => {
  replicas = new Replicas(space, 2, () => ['--allow-origin', 'http://localhost:5173']);
  writeFileSync(join(space.dir, 'frontend.wat'), frontend());
  await replicas.install('probe', resolve('probe.wat'));
  await replicas.install('backend', resolve('counter-enhanced.wasm'));
  await replicas.install('frontend', 'frontend.wat');
  server.listen(5173, '127.0.0.1');
});
after(() => Promise.all([replicas.stop(), server.close()]));

// visit opens a page and returns its report.
async function visit(url) {
  const browser = spawn('chromium', ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking',
    '--no-first-run', '--remote-debugging-port=0', `--user-data-dir=${mkdtempSync(join(space.dir, 'profile'))}`, url],
  { env: space.env, stdio: 'ignore' });
  await once(browser, 'spawn');
  try {
    return (await once(server, 'report', { signal: AbortSignal.timeout(180_000) }))[0];
  } finally {
    if (browser.kill()) await once(browser, 'exit');
  }
}

async function assertConfined(report) {
  assert.match(report.read, /^failed/);
  assert.match(await space.run('cluster', 'list', '--node', '127.0.0.1:8001'), /^probe .* running /m);
}

let visits = 0;
for (const url of ['http://r7inp-6aaaa-aaaaa-aaabq-cai.localhost:8001/', 'http://frontend.localhost:8001/', 'http://localhost:5173/']) {
  test(`${url} calls its backend, and manages nothing`, async () => {
    const report = await visit(url);
    assert.equal(report.backend, `${++visits},${visits}`);
    assert.equal(report.controller, '0');
    if (url.includes(':8001')) assert.equal(report.sameOrigin, '0');
    assert.match(report.management, /may not call the management canister/);
    await assertConfined(report);
  });
}

test('a page of another origin can do nothing', async () => {
  const report = await visit('http://127.0.0.1:5173/');
  assert.match(report.backend, /^failed/);
  await assertConfined(report);
});
