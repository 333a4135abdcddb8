// Package snapshot writes, verifies, shares and serves checkpoints: folders of files with the whole replicated state at
// one raft log index. To raft it is a SnapshotStore.
//
//	state machine ── State ──▶ Sink.WriteState ─┐                    ┌─▶ OpenCheckpoint, FromReader ─▶ files to map
//	                                            ├─▶ temporary folder │
//	peer ── stream ──▶ Sink.Write (verified) ───┤   synced, renamed ─┤
//	peer ── delta ──▶ Transfer ── ticket ───────┘                    └─▶ Reader ── stream, delta ──▶ peer
//
// It deals only with pages, hashes and files. Config.Hashing supplies the state
// machine's hash functions.
//
// # Files
//
//	format            limits, version, manifest, manifest_decode, pageindex, pagefile, blocks, tree
//	a folder, opened  checkpoint, survey, layers, stored, mapped, fault, fs, refer
//	the store         store, sink, retain, optional, import
//	writing           state, incremental, merge, copy, unsynced, batch, background, close
//	verifying         verify, scrub, diff, inspect
//	between replicas  whole: stream, receive, unpack; only missing pages: have, delta, transfer, transfer_*, pagelog
//
// # Store
//
// A store is one folder, used by one process at a time:
//
//	checkpoint-INDEX-TERM-N     a complete checkpoint, of which only the highest N per log entry is used
//	damaged-checkpoint-...      quarantined, with a file REASON; at most Config.KeepDamaged
//	optional-INDEX-TERM         an empty file that marks the checkpoint as optional (State.Optional)
//	transfer-INDEX-N            verified pages of interrupted transfers of the checkpoint at INDEX
//	tmp-...                     being written or removed; deleted by OpenStore
//
// A checkpoint folder holds the manifest, the table, page files and tree files. No file is written again once the
// folder has its name. Page files and tree files are named by their digests. Checkpoints share unchanged files by hard
// link.
//
// A store of temporary checkpoints may share the files of a checkpoint outside the store, through symbolic links. The
// FS implementation References creates and follows those links. Every other reader treats a symbolic link as
// corruption.
//
// # Invariants
//
//   - A folder called checkpoint-... is complete and durable, even after a crash. Contents are synced, then the names
//     in the folder, then the folder is renamed, then its parent is synced. Removal is the reverse: the folder is
//     durably renamed before any file is deleted.
//   - Every length is bounded before use, by limits.go and by its file or stream. Every page is checked against its
//     hash before it is sent to a peer or accepted from a peer.
//   - All-zero pages are not stored. A page that no layer of a memory names is zero.
//   - List never returns a checkpoint that was found corrupt.
//   - A checkpoint of another cluster is not used, wherever it comes from. Import makes a copy under this cluster's
//     name.
//   - A received checkpoint matches raft's announcement (index, term, configuration) and is not older than the newest
//     local checkpoint. No checkpoint contradicts another of the same log entry.
//
// # Opening and verifying
//
//	              manifest, table   page ranges   page hashes           trees           pages          roots of memories
//	OpenDir       SHA-256           CRC-32C       CRC-32C               SHA-256         -              -
//	Store.Open    SHA-256           CRC-32C       when used             when used       when used      topmost record, with VerifyOnUse
//	Store.Open    SHA-256           CRC-32C       CRC-32C               SHA-256         -              -                    with VerifyIndexes
//	Store.Open    SHA-256           CRC-32C       CRC-32C and SHA-256   and contents    each           each                 with VerifyPages
//	Verify        SHA-256           CRC-32C       CRC-32C and SHA-256   and contents    each           each
//	Reader        SHA-256           CRC-32C       CRC-32C               SHA-256         each           -
//	Sink.Write    SHA-256           CRC-32C       CRC-32C and SHA-256   are made        each           each
//	Receive       SHA-256           CRC-32C       CRC-32C and SHA-256   are made        each, twice    each                 also of files it had before
//	Merge         SHA-256           CRC-32C       CRC-32C               are made anew   those copied   of merged memories
//
// With VerifyOnUse the state machine receives each memory as a stored map (MemoryFile.Stored). The map's root comes
// from one record and is checked against the manifest. A branch is read when a key below it is needed, and must match
// the digest in its parent. The lowest stored branches are 1024 pages wide: their pages are listed from the ranges and
// their page hashes are part of the digest. So every hash that is used was verified by SHA-256 from the manifest down.
// Page bytes are mapped without being read; memstore checks them against these hashes before any result is visible.
// Corruption found then quarantines the checkpoint and ends the operation with a *pagetrie.Unreadable. MemoryFile.Prove
// verifies a whole file concurrently, and Checkpoint.ProveTrees the tree files.
//
// A page file's ranges say which of its pages are mapped where in a memory. At first they are checked only by CRC-32C.
// When a page is touched, it is looked up in the stored map, which verifies that part of the ranges by SHA-256.
//
// On restore, the state machine checks the state root against the table and the memories. On a mismatch the restore
// fails, and the checkpoint stays in the store.
//
// A corrupt hard-linked file affects every checkpoint that shares it. If the manifest, the table or the newest overlay
// is corrupt, the previous checkpoint can be used. A corrupt base must be fetched from a peer.
//
// # Incremental checkpoints
//
// The first checkpoint of a memory is one base file. Later ones add an overlay with the dirty pages, found from
// Memory.Changes if the state machine supplies them, by comparing page hashes otherwise. A memory is written as a base
// again if nearly all of it changed, or if it is very small.
//
// Merging keeps the overlays few, and small compared with the base. After a local checkpoint, a memory's layers are
// merged into a new base if its overlays together exceed 45 % of the base. The same happens if they have reached a
// third of it, and another overlay like the newest would exceed 45 %. Otherwise, once a memory has MaxOverlays
// overlays, the newest ones are merged into one. The result is published as a new checkpoint of the same state, with
// the next N in its name. Config can change both thresholds. The bounds for their defaults, counted by TestPyramid,
// TestDiskStaysWithinBound and TestCheckpointCostsWhatChanged:
//
//   - files: at most MaxOverlays + 1 for a memory after a merge, never more than MaxLayers;
//   - bytes written by a checkpoint: dirty pages x 4 KiB x 1.05 + 64 KiB + table. The 64 KiB cover 12 KiB of layer
//     entries in the manifest, at 80 bytes each; more are extra. Tree records take 48 bytes for each 4 MiB with
//     changes, plus a few records for the larger regions;
//   - bytes written by merges: at most 3 times the pages changed, for memories up to 2000 times larger than one change
//     set;
//   - disk: at most 2.5 times the state, including indexes and all files present while a merge publishes. This assumes
//     Keep 2 and similar change sets of up to a ninth of the state. For any change sets the factor is 2.45 + c, where
//     the largest is c times the state. An optional checkpoint (State.Optional) comes on top.
//
// A change set is the pages changed between two checkpoints. With larger ones, the last two bounds cannot both hold.
// During a merge the old base, its overlays and the new base are on disk together. So the disk bound requires a merge
// before the overlays exceed half the state's size. The write bound requires them to reach a third of it, on average,
// before a merge. One change set of more than a sixth of the state can jump past that range. Dropping the older
// checkpoint first frees nothing, since the newer one shares its files.
//
// # Design choices
//
//   - A new checkpoint shares files with the last one, so the store reads that one's indexes from disk again. With a
//     cache, an index that was corrupted meanwhile would pass into the new checkpoint unnoticed.
//   - An import copies every file, because replicas that share a file by hard link lose it together.
//   - Missing pages travel on a connection of their own, because InstallSnapshot would carry the whole state through
//     raft's main goroutine. To raft, the transfer looks like a slow InstallSnapshot.
//
// # Manifest
//
// Integers are little-endian. C is the end of the servers, M the end of the memories.
//
//	offset  size  field               meaning
//	0       8     magic               "LSCHECK\x01"
//	8       4     version             3
//	12      4     reserved            0
//	16      8     length              of the manifest, with checksum; at most MaxManifestBytes
//	24      8     index               of the last raft log entry in the state
//	32      8     term                of that entry
//	40      8     configuration index of the raft configuration below
//	48      8     round               last round in the state
//	56      32    root                of the replicated state
//	88      8     table length        at most MaxTableBytes
//	96      32    table digest        SHA-256("lockstep state table\0", table)
//	128     4     page size           4096
//	132     4     servers             at most MaxServers
//	136     4     memories            at most MaxMemories
//	140     4     tree files
//	144           cluster             its length (2), at most MaxNameBytes, and the name; no bytes for none
//	              servers             one after the other, as below
//	C             tree files          40 bytes each, in the order in which layers first name them: number of records (4),
//	                                  reserved (4), digest (32): SHA-256("lockstep tree file\0", the file)
//	              memories            ascending by name, as below
//	M       32    checksum            SHA-256("lockstep checkpoint manifest\0", bytes 0 to M)
//
// A server: suffrage (1), length of identifier (2), identifier, length of address (2), address.
//
// A memory, with L layers and a name of N bytes:
//
//	offset  size  field               meaning
//	0       8     size                in pages, at most MaxMemoryPages
//	8       32    root                of the memory
//	40      4     layers              at most MaxLayers, oldest first; 0 for a memory that is zero
//	44      4     name length         1 to MaxNameBytes
//	48      N     name
//	48+N    80xL  layers              as below
//
// A layer:
//
//	offset  size  field               meaning
//	0       8     length              of the page file
//	8       8     pages               stored in it
//	16      8     born                raft index of the checkpoint that wrote it; nothing depends on it
//	24      4     index sum           CRC-32C of the file's index
//	28      4     range sum           CRC-32C of the index without the hashes
//	32      32    digest              SHA-256("lockstep page file\0", index); in hexadecimal, with ".pages", the file's name
//	64      4     tree file           number in the list above, from 1; 0 in a stream
//	68      4     first record        of the layer in that file
//	72      4     records
//	76      4     reserved            0
//
// # Page file
//
// Pages come first so that they lie on page boundaries and can be mapped. D pages are stored, the index has R ranges.
//
//	offset        size   field        meaning
//	0             4096xD pages        in the order of the ranges
//	4096xD        16xR   ranges       as below; the index begins here
//	  + 16xR      32xD   hashes       of the pages, in their order
//	  + 32xD      8      magic        "LSPAGES\x01"
//	  + 8         4      version      1
//	  + 4         4      page size    4096
//	  + 4         8      pages        D
//	  + 8         8      zero pages   declared zero by ranges of kind 1
//	  + 8         8      ranges       R
//
// A range: first page (8), count (4), kind (4): 0 stored, 1 zero. Ranges ascend, do not overlap, and neighbours of one
// kind are joined, so that one set of pages has one encoding. Kind 1 hides a page of an older layer; the oldest layer
// has none.
//
// # Tree file
//
// A tree file stores digests of a memory's page trie, so that a restore need not compute them. A layer has a record for
// every region (pagetrie.Region) of 32^2 to 32^6 pages in which it lists pages. The record describes the region as it
// was when that layer was the newest. For a region, the valid record is that of the newest layer that lists pages in
// it. A checkpoint writes at most one tree file, for its new layers; a merge makes the records of the merged layer
// anew.
//
//	offset  size  field               meaning
//	0       8     magic               "LSTREE\x00\x01"
//	8       4     version             1
//	12      4     reserved            0
//	16      48xN  records             of each layer: the largest regions first, then ascending
//
// A record:
//
//	offset  size  field               meaning
//	0       4     base                branch: its prefix, which lies in the region; otherwise the region's first page
//	4       4     pages               in the region
//	8       1     level               2 to 6
//	9       1     shift               of the branch
//	10      1     kind                1: the pages are a branch of pagetrie; 0: they are too few, or one leaf
//	11      1     reserved            0
//	12      4     sum                 CRC-32C of the other 44 bytes
//	16      32    digest              of the branch, as package pagetrie defines it; 0 without one
//
// # Stream
//
// A Reader yields a stream and a Sink accepts it. The stream is the checkpoint with every memory as one file.
//
//	offset  size  field               meaning
//	0       8     magic               "LSSTREAM"
//	8       4     version             2
//	12      4     manifest length     1 to MaxManifestBytes
//	16            manifest            of the checkpoint with one layer for each memory, and no tree files
//	              table
//	              page files          in the order of the manifest: index, then pages
//
// Two checkpoints of one state at one log entry have the same stream, whatever their layers. Transfer relies on this. A
// follower says which pages it has (Have) and receives the others (WriteDelta; format in delta.go). It then assembles a
// folder with the same stream as the leader's. A ticket hands that folder to a Sink (transfer_ticket.go). Pages of an
// interrupted transfer wait in the store's transfer-... files (format in pagelog.go).
//
// # Goroutines
//
// Pages are hashed on up to GOMAXPROCS goroutines that end with the call; a merge uses one. The Close of a local
// checkpoint starts at most one goroutine that merges; it ends with the merge. Store.Close abandons the merge and the
// checkpoint that is being written. WriteState and Merge run on threads of low priority (background.go), unless
// GOMAXPROCS is 1. They yield after every 250 us of work, so that they do not delay rounds. A sink syncs a full batch
// of page files in the background, and waits for it before it writes the manifest. Many files are synced, or removed,
// by 16 goroutines at once.
//
// # Sources
//
// The layered page files and the pyramid follow the Internet Computer's overlay files (dfinity/ic, rs/state_layout and
// rs/replicated_state/src/page_map/storage.rs) and O'Neil et al., "The log-structured merge-tree", 1996. The order of
// syncs follows Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014. Raft's requirements are those of
// hashicorp/raft 1.7.3, snapshot.go and replication.go.
package snapshot
