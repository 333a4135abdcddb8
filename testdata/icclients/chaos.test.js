// An existing project's npm test runs under cluster chaos, unchanged, and its agent never has to retry.
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { workspace } from './cluster.js';

test('npm test of a project with a fixed url passes under faults', async t => {
  const space = workspace(), write = (name, text) => writeFileSync(join(space.dir, name), text);
  copyFileSync('counter-enhanced.wasm', join(space.dir, 'counter.wasm'));
  write('icp.yaml', `canisters:
  - { name: counter, build: { steps: [{ type: pre-built, path: counter.wasm }] } }
networks:
  - { name: local, mode: connected, url: 'http://127.0.0.1:8123', root-key: fetch }
`);
  write('package.json', JSON.stringify({ scripts: {
    test: `icp deploy && node ${resolve('increments.js')} && icp deploy && icp canister call counter get '()' --query`,
  } }));
  const seed = process.env.LOCKSTEP_SEED ?? '3';
  const printed = await space.run('cluster', 'chaos', '--real', '--seed', seed, '--duration', '10s', '--', 'npm', 'test');
  assert.match(printed, /^\(1_000 : nat\)$/m);
  t.diagnostic(printed.match(/^AGREED: the command exited with code 0 .*/m)[0]);
});
