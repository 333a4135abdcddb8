// The commands of icp, unchanged, on the cluster of cluster up and on one with TLS and tokens.
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Replicas, until, workspace } from './cluster.js';

// project writes an icp.yaml with the named counters, and returns a function that runs icp there.
function project(space, names, networks) {
  copyFileSync('counter-enhanced.wasm', join(space.dir, 'counter.wasm'));
  const canisters = names.map(name => `  - { name: ${name}, build: { steps: [{ type: pre-built, path: counter.wasm }] } }\n`);
  writeFileSync(join(space.dir, 'icp.yaml'), `canisters:\n${canisters.join('')}${networks}`);
  return line => space.run('icp', ...line.split(' '));
}

describe('cluster up', () => {
  const space = workspace();
  let icp;
  const value = async () => (await icp('canister call a get () --query')).match(/\d+/)[0];
  const status = async () => JSON.parse(await icp('canister status a --json'));

  before(async () => {
    project(space, [], ''); // cluster up prints the entry only in a project
    const printed = await space.run('cluster', 'up', '--detach');
    icp = project(space, ['a', 'b', 'c', 'd'], printed.slice(printed.indexOf('networks:')));
    await icp('identity new owner --storage plaintext');
    await icp('identity default owner');
  });
  after(() => space.run('cluster', 'down'));

  test('deploy gives the usual principals, the minting canister\'s too', async () => {
    await icp('deploy');
    assert.match(await space.run('cluster', 'list'), /rkp4c-7iaaa-aaaaa-aaaca-cai +running/);
    for (const name of ['a', 'b', 'c', 'd']) assert.match(await icp(`canister call ${name} add (7)`), /7 : nat/);
  });

  test('a second deploy upgrades', async () => {
    await icp('deploy a');
    assert.equal(await value(), '7');
  });

  test('status, for the controller and for others', async () => {
    assert.match(await icp('canister status a'), /Status: Running[^]*PUBLIC_CANISTER_ID:b/);
    assert.match(await icp('canister status a --identity anonymous'), /Module hash: 0x[0-9a-f]{64}/);
    await assert.rejects(icp('canister stop a --identity anonymous'), /Only controllers of canister \S+ can call ic00 method stop_canister/);
  });

  test('logs', async () => {
    await assert.rejects(icp('canister call a subtract (8)'), /Canister called `ic0\.trap` with message: 'Natural subtraction underflow'/);
    assert.match(await icp('canister logs a'), /\[TRAP\]: .*underflow/);
    await assert.rejects(icp('canister logs a --identity anonymous'), /not allowed to access canister logs/);
    await icp('canister settings update a --log-visibility public');
    assert.match(await icp('canister logs a --identity anonymous'), /TRAP/);
  });

  test('top-up', async () => {
    const cycles = async () => BigInt(String((await status()).cycles).replaceAll('_', ''));
    const start = await cycles();
    await icp('canister top-up a --amount 12345');
    assert.equal(await cycles() - start, 12345n);
    assert.match(await icp('cycles balance'), /cycles/);
  });

  test('stop, snapshot and start', async () => {
    await icp('canister stop a');
    await assert.rejects(value(), /Canister \S+ is stopped/);
    const [id] = (await icp('canister snapshot create a')).match(/\b[0-9a-f]{16,}\b/);
    await icp('canister start a');
    await icp('canister call a increment ()');
    assert.match(await icp('canister snapshot list a'), new RegExp(id));
    await icp('canister stop a');
    await icp(`canister snapshot restore a ${id}`);
    await icp('canister start a');
    assert.equal(await value(), '7');
    await icp(`canister snapshot delete a ${id}`);
    assert.doesNotMatch(await icp('canister snapshot list a'), new RegExp(id));
  });

  test('delete, which first recovers the cycles', async () => {
    const { id } = await status();
    await icp('canister delete a');
    await assert.rejects(icp(`canister status ${id}`), /was not found/);
    await space.run('cluster', 'status', '--wait');
  });
});

test('TLS and tokens', async t => {
  const space = workspace();
  await space.run('cluster', 'certs', 'init', 'certs', 'n1');
  const replicas = new Replicas(space, 1, () => ['--certs', 'certs/n1', '--tokens', 'certs/n1/tokens']);
  t.after(() => replicas.stop());
  space.env.SSL_CERT_FILE = space.env.NODE_EXTRA_CA_CERTS = join(space.dir, 'certs/ca.crt');
  const token = role => readFileSync(join(space.dir, `certs/${role}.token`), 'utf8').trim();
  const as = path => project(space, ['a'],
    `networks:\n  - { name: local, mode: connected, url: "https://127.0.0.1:8001${path}", root-key: fetch }\n`);

  let icp = as(`/token/${token('write')}/`);
  await until('the replica', () => icp('network ping').then(out => out.includes('healthy'), () => false));
  await icp('deploy');
  assert.match(await icp('canister call a add (7)'), /7 : nat/);
  icp = as(`/token/${token('read')}/`);
  assert.match(await icp('canister call a get () --query'), /7 : nat/);
  await assert.rejects(icp('canister call a add (1)'), /role read/);
  await assert.rejects(as('/')('canister call a get () --query'), /401/);

  // Node.js reads its authorities at the start, so the agents run in a process of their own.
  for (const sdk of ['@icp-sdk/core/agent', '@dfinity/agent']) {
    const answer = await space.run('node', '--input-type=module', '-e', `
      import { HttpAgent } from '${import.meta.resolve(sdk)}';
      const credentials = { name: 'any', password: '${token('read')}' };
      const agent = await HttpAgent.create({ host: 'https://127.0.0.1:8001', credentials, shouldFetchRootKey: true });
      const answer = await agent.query('rrkah-fqaaa-aaaaa-aaaaq-cai', { methodName: 'get', arg: Buffer.from('DIDL\\0\\0') });
      console.log(answer.status);`);
    assert.equal(answer, 'replied\n');
  }
});
