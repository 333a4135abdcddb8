// The script of the pages in browser.test.js. It shows what a page can and cannot do, and reports it to the test.
import { Actor, HttpAgent } from '@icp-sdk/core/agent';
import { IDL } from '@icp-sdk/core/candid';
import { Principal } from '@icp-sdk/core/principal';

const probe = 'rrkah-fqaaa-aaaaa-aaaaq-cai', node = 'http://localhost:8001';
const attempt = action => action().then(String, error => `failed: ${error.message}`);
const text = bytes => new TextDecoder().decode(bytes);

// On a canister's site, the agent finds the node by itself.
const options = { shouldFetchRootKey: true, retryTimes: 0, host: location.port === '8001' ? undefined : node };
const update = async (canister, fields, more) => (await HttpAgent.create({ ...options, ...more })).update(canister, fields);
const controller = { methodName: 'controller', arg: new Uint8Array() };

const report = {
  backend: await attempt(async () => {
    const counter = () => IDL.Service({ increment: IDL.Func([], [IDL.Nat], []), get: IDL.Func([], [IDL.Nat], ['query']) });
    const actor = Actor.createActor(counter, { agent: await HttpAgent.create(options), canisterId: 'ryjl3-tyaaa-aaaaa-aaaba-cai' });
    return [await actor.increment(), await actor.get()];
  }),
  controller: await attempt(async () => text((await update(probe, controller)).reply)),
  sameOrigin: await attempt(async () => text((await update(probe, controller, { host: location.origin })).reply)),
  management: await attempt(() => update('aaaaa-aa', {
    methodName: 'stop_canister', effectiveCanisterId: probe,
    arg: IDL.encode([IDL.Record({ canister_id: IDL.Principal })], [{ canister_id: Principal.fromText(probe) }]),
  })),
  read: await attempt(async () => (await fetch(`${node}/v1/status`)).text()),
};
await attempt(() => fetch(`${node}/v1/canisters/probe/stop`, { method: 'POST', mode: 'no-cors' }));
await fetch('http://localhost:5173/report', { method: 'POST', mode: 'no-cors', body: JSON.stringify(report) });
