// Calls the program through the generated types, and checks each response against its schema.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { Ajv2020 } from "ajv/dist/2020.js";
import createClient from "openapi-fetch";
import type { paths } from "./schema.ts";

const ajv = new Ajv2020({ strict: false, validateFormats: false });
ajv.addSchema(JSON.parse(await readFile("openapi.json", "utf8")), "api");

// JSON.parse and JSON.stringify keep the digits of a large integer only through these two functions.
const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };
const writeBigint = (_: string, value: unknown): unknown => (typeof value === "bigint" ? rawJSON(`${value}`) : value);
const readBigint = (_: string, value: unknown, context?: { source?: string }): unknown =>
  Number.isInteger(value) && !Number.isSafeInteger(value) ? BigInt(context!.source!) : value;

const client = createClient<paths>({
  baseUrl: process.env.LOCKSTEP_URL,
  bodySerializer: (body) => JSON.stringify(body, writeBigint),
});

// body is that of the last response, with its large integers.
let body: Record<string, any> = {};
client.use({
  async onResponse({ response, schemaPath }) {
    const text = await response.clone().text();
    const responses = `api#/paths/${schemaPath.replaceAll("/", "~1")}/post/responses/${response.status}`;
    const described = [200, 422].includes(response.status) ? responses : "api#/components/responses/Failure";
    assert.ok(ajv.validate(`${described}/content/application~1json/schema`, JSON.parse(text)), `${text}: ${ajv.errorsText()}`);
    body = JSON.parse(text, readBigint);
  },
});

const opened = await client.POST("/v2/json/sessions");
const header = {
  "Lockstep-Session": `${opened.data!.session}`,
  "Lockstep-Sequence": "7",
  "Lockstep-Identity": opened.response.headers.get("Lockstep-Identity")!,
};

// The retry gets the first result, and not the error of a second call.
const id = 2n ** 53n + 1n;
const order = { id, Name: "ann", Cents: "5", From: "::1", Size: [1.5, 2], Labels: { a: true }, Parts: [{}, null] };
for (const attempt of ["first", "retry"]) {
  await client.POST("/v2/json/values/update/Place", { params: { header }, body: [order] });
  assert.equal(body.result, id + 1n, attempt);
}

type Got = paths["/v2/json/values/query/Get"]["post"]["responses"][200]["content"]["application/json"]["result"];
await client.POST("/v2/json/values/query/Get", { body: [id] });
const [stored]: Got = body.result;
assert.deepEqual([stored.id satisfies bigint, stored.Name satisfies string], [id, "ann"]);

await client.POST("/v2/json/values/update/Place", { params: { query: { error_as: true } }, body: [{ id }] });
assert.deepEqual(body.error_as, { "*example.com/values#ConflictError": { ID: id } });

await client.POST("/v2/json/values/query/Get", { params: { query: { errors: "names" } }, body: [1n] });
assert.deepEqual(body.error_is, ["values.ErrMissing"]);

await client.POST("/v2/json/values/watch/Get", { body: [id] });
await client.POST("/v2/json/values/watch/Get", { params: { query: { seen: body.token, wait: "10ms" } }, body: [id] });
assert.equal(body.outcome, "unchanged");

await client.POST("/v2/json/values/query/InvariantSmall", { body: [] });
assert.equal(body.result, true);
await client.POST("/v2/json/values/update/Clear", { body: [] });
assert.equal(body.result, null);

// @ts-expect-error The types refuse what the program refuses.
await client.POST("/v2/json/values/update/Place", { body: [{ id: "1" }] });
assert.equal(body.outcome, "refused");
