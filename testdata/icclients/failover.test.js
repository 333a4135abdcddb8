// Increments count exactly once while leaders are killed.
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { HttpAgent } from '@icp-sdk/core/agent';
import { Ed25519KeyIdentity } from '@icp-sdk/core/identity';
import { count, probe, Replicas, until, workspace } from './cluster.js';

const total = 1000, killEvery = 150, arg = new Uint8Array();

test('1,000 increments count 1,000 while leaders are killed', async t => {
  const replicas = new Replicas(workspace(), 3, () => ['--checkpoint-every', '40', '--trailing-logs', '10']);
  t.after(() => replicas.stop());
  await replicas.install('probe', resolve('probe.wat'));

  // The agent has one address. When that replica is killed, the agent's own retries send the same request again.
  let sent = 0, repeats = 0;
  const bodies = new WeakSet(), agent = await HttpAgent.create({
    host: replicas.url(await replicas.leader()), identity: Ed25519KeyIdentity.generate(), shouldFetchRootKey: true, retryTimes: 12,
    fetch: (url, options) => {
      if (options?.body && bodies.has(options.body)) repeats++;
      if (options?.body) bodies.add(options.body);
      return fetch(url, options);
    },
  });
  const replies = [];
  let kills = 0;
  const killer = async () => {
    for (let next = killEvery; next < total; next += killEvery, kills++) {
      await until(`${next} replies`, () => replies.length >= next);
      const leader = await replicas.leader();
      await replicas.kill(leader);
      replicas.start(leader);
    }
  };
  const client = async methodName => {
    while (sent < total) {
      sent++;
      replies.push(count((await agent.update(probe, { methodName, arg })).reply));
    }
  };
  await Promise.all([killer(), ...Array.from({ length: 8 }, (_, i) => client(i % 2 ? 'increment' : 'later'))]);

  t.diagnostic(`${kills} leaders killed, ${repeats} requests sent again by the agent`);
  assert.ok(repeats > 0, 'no kill has struck a request');
  assert.deepEqual(replies.sort((a, b) => a - b), Array.from({ length: total }, (_, i) => i + 1));
  await replicas.leader();
  assert.equal(count((await agent.query(probe, { methodName: 'count', arg })).reply.arg), total);
  await replicas.space.run('cluster', 'status', '--wait', '--node', '127.0.0.1:8001'); // compares the roots
});
