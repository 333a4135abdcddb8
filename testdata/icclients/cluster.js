// Clusters and commands for the tests. Each test file runs alone in a private network, so ports are fixed.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export const probe = 'rrkah-fqaaa-aaaaa-aaaaq-cai'; // a cluster's first canister

// workspace returns a temporary folder, and a function that runs commands with that folder as their home.
export function workspace() {
  const dir = mkdtempSync(join(tmpdir(), 'lockstep-ic-'));
  process.on('exit', () => rmSync(dir, { recursive: true, force: true }));
  mkdirSync(join(dir, 'run'));
  const env = { PATH: process.env.PATH, HOME: dir, TMPDIR: dir, XDG_RUNTIME_DIR: join(dir, 'run'), DO_NOT_TRACK: '1' };
  const run = (program, ...args) => new Promise((resolve, reject) =>
    execFile(program, args, { cwd: dir, env, timeout: 300_000 }, (error, stdout) => error ? reject(error) : resolve(stdout)));
  return { dir, env, run };
}

// until waits for a truthy result of check, and returns it.
export async function until(what, check) {
  for (const end = Date.now() + 120_000; Date.now() < end; await sleep(50)) {
    const result = await check();
    if (result) return result;
  }
  throw new Error(`timed out waiting for ${what}`);
}

// Replicas are processes of cluster node, numbered from 1.
export class Replicas {
  #processes = new Map();

  constructor(space, count, flags = () => []) {
    Object.assign(this, { space, flags, numbers: Array.from({ length: count }, (_, i) => i + 1) });
    this.numbers.forEach(n => this.start(n));
  }

  url(n) { return `http://127.0.0.1:800${n}`; }

  start(n) {
    const peers = this.numbers.filter(m => m !== n).flatMap(m => ['--peer', `n${m}=127.0.0.1:700${m},127.0.0.1:800${m}`]);
    this.#processes.set(n, spawn('cluster', ['node', '--id', `n${n}`, '--cluster-id', 'ic', '--data', `n${n}`,
      '--raft', `127.0.0.1:700${n}`, '--http', `127.0.0.1:800${n}`, '--log-level', 'error', ...peers, ...this.flags(n)],
    { cwd: this.space.dir, env: this.space.env, stdio: ['ignore', 'ignore', 'inherit'] }));
  }

  async kill(n) {
    const child = this.#processes.get(n);
    this.#processes.delete(n);
    if (child.kill('SIGKILL')) await once(child, 'exit');
  }

  stop() { return Promise.all([...this.#processes.keys()].map(n => this.kill(n))); }

  // leader waits until every replica follows the same leader, and returns its number.
  leader() {
    return until('a leader', async () => {
      const leaders = await Promise.all(this.numbers.map(n =>
        fetch(`${this.url(n)}/v1/status`).then(r => r.json()).then(s => s.leader, () => '')));
      return leaders.every(l => l && l === leaders[0]) && Number(leaders[0].slice(1));
    });
  }

  async install(name, file) {
    await this.leader();
    await this.space.run('cluster', 'install', name, file, '--node', '127.0.0.1:8001', '--timeout', '3m');
  }
}

// count reads a reply of probe.wat.
export const count = bytes => Number(Buffer.from(bytes).readBigUInt64LE());
