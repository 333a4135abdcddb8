// Sends 1,000 increments to the first canister, without retries, and checks that each counted once.
import assert from 'node:assert/strict';
import { HttpAgent } from '@icp-sdk/core/agent';
import { IDL } from '@icp-sdk/core/candid';
import { probe } from './cluster.js';

const agent = await HttpAgent.create({ host: process.env.LOCKSTEP_URL, shouldFetchRootKey: true, retryTimes: 0 });
const counts = new Set();
await Promise.all(Array.from({ length: 8 }, async () => {
  for (let i = 0; i < 125; i++) {
    const { reply } = await agent.update(probe, { methodName: 'increment', arg: IDL.encode([], []) });
    counts.add(IDL.decode([IDL.Nat], reply)[0]);
  }
}));
assert.equal(counts.size, 1000);
