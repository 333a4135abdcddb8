// Both JavaScript agents, with their verification on, against a follower.
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { after, before, describe, test } from 'node:test';
import * as oldAgent from '@dfinity/agent';
import * as oldIdentity from '@dfinity/identity';
import * as coreAgent from '@icp-sdk/core/agent';
import * as coreIdentity from '@icp-sdk/core/identity';
import { Secp256k1KeyIdentity } from '@icp-sdk/core/identity/secp256k1';
import { Principal } from '@icp-sdk/core/principal';
import { count, probe, Replicas, workspace } from './cluster.js';

const canisterId = Principal.fromText(probe), arg = new Uint8Array(), motoko = 'ryjl3-tyaaa-aaaaa-aaaba-cai';
const counter = ({ IDL }) => IDL.Service({
  add: IDL.Func([IDL.Nat], [IDL.Nat], []),
  subtract: IDL.Func([IDL.Nat], [IDL.Nat], []),
  get: IDL.Func([], [IDL.Nat], ['query']),
});

for (const [name, sdk, identities] of [['@icp-sdk/core', coreAgent, coreIdentity], ['@dfinity/agent', oldAgent, oldIdentity]]) {
  describe(name, () => {
    let replicas, host;
    const connect = identity => sdk.HttpAgent.create({ host, identity, shouldFetchRootKey: true, retryTimes: 0 });
    const query = async (agent, methodName) => (await agent.query(probe, { methodName, arg })).reply.arg;
    // poll sends a call that is answered with 202, and reads its status.
    const poll = async (agent, methodName) => {
      const { requestId, response } = await agent.call(probe, { methodName, arg, effectiveCanisterId: probe, callSync: false });
      assert.equal(response.status, 202);
      return (await sdk.pollForResponse(agent, sdk === coreAgent ? { canisterId } : canisterId, requestId)).reply;
    };

    before(async () => {
      replicas = new Replicas(workspace(), 2);
      await replicas.install('probe', resolve('probe.wat'));
      await replicas.install('counter', resolve('counter-enhanced.wasm'));
      await replicas.install('failing', resolve('failing.wat'));
      host = replicas.url(3 - await replicas.leader());
    });
    after(() => replicas.stop());

    test('an actor updates, queries and sees a trap', async () => {
      const actor = sdk.Actor.createActor(counter, { agent: await connect(), canisterId: motoko });
      assert.equal(await actor.add(5n), 5n);
      await assert.rejects(actor.subtract(6n), /IC0503/);
      assert.equal(await actor.get(), 5n);
    });

    test('every kind of key signs, also through delegations', async () => {
      const { Ed25519KeyIdentity, ECDSAKeyIdentity, DelegationChain, DelegationIdentity } = identities;
      const keys = [Secp256k1KeyIdentity.generate(), await ECDSAKeyIdentity.generate(), Ed25519KeyIdentity.generate()];
      const delegated = async (ms, targets) => {
        const end = new Date(Date.now() + ms), previous = await DelegationChain.create(keys[0], keys[1].getPublicKey(), end, { targets });
        return DelegationIdentity.fromDelegation(keys[2], await DelegationChain.create(keys[1], keys[2].getPublicKey(), end, { previous }));
      };
      for (const identity of [...keys, await delegated(600_000), await delegated(600_000, [canisterId])]) {
        const agent = await connect(identity), want = identity.getPrincipal().toUint8Array();
        assert.deepEqual([...await poll(agent, 'whoami')], [...want]);
        assert.deepEqual([...await query(agent, 'whoami')], [...want]);
      }
      await assert.rejects(poll(await connect(await delegated(-60_000)), 'whoami'), /expired/);
      await assert.rejects(poll(await connect(await delegated(600_000, [Principal.fromText(motoko)])), 'whoami'), /targets/);
    });

    test('a rejected query is signed', async () => {
      const answer = await (await connect()).query(probe, { methodName: 'absent', arg });
      assert.deepEqual([answer.status, answer.error_code], ['rejected', 'IC0536']);
    });

    test('a trap has the wording of the Internet Computer', async () => {
      const agent = await connect(), failing = 'r7inp-6aaaa-aaaaa-aaabq-cai', tea = new TextEncoder().encode('out of tea');
      const text = `Error from Canister ${failing}: Canister called \`ic0.trap\` with message: 'out of tea'.\n`;
      const answer = await agent.query(failing, { methodName: 'explicit', arg: tea });
      assert.deepEqual([answer.reject_code, answer.error_code, answer.reject_message.slice(0, text.length)], [5, 'IC0503', text]);
      const actor = sdk.Actor.createActor(({ IDL }) => IDL.Service({ divide: IDL.Func([], [], []) }), { agent, canisterId: failing });
      await assert.rejects(actor.divide(), /Canister trapped: integer division by 0\.[^]*IC0502/);
    });

    test('a data certificate verifies', async () => {
      const agent = await connect(), want = count(await poll(agent, 'later'));
      const certificate = await sdk.Certificate.create({
        certificate: await query(agent, 'certificate'), rootKey: agent.rootKey, canisterId, principal: { canisterId },
      });
      assert.equal(count(certificate.lookup_path(['canister', canisterId.toUint8Array(), 'certified_data']).value), want);
    });
  });
}
