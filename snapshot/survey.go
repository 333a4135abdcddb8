package snapshot

// A survey is a Checkpoint whose page files were checked and closed again, one at a time. It tells what the folder holds, and
// no page can be read through it. The store builds on surveys, so writing needs few descriptors however many memories there are.

// surveyFolder verifies what openFolder verifies, and keeps the page hashes in memory.
func surveyFolder(fsys FS, dir string) (*Checkpoint, error) { return survey(fsys, dir, true) }

// surveyLazily verifies what openLazily verifies. It has no page hashes.
func surveyLazily(fsys FS, dir string) (*Checkpoint, error) { return survey(fsys, dir, false) }

func survey(fsys FS, dir string, whole bool) (*Checkpoint, error) {
	seen := map[FileEntry]*PageFile{} // canisters of one module share its file
	return openWith(fsys, dir, whole, func(e FileEntry) (*PageFile, error) {
		key := e
		key.Born, key.Tree = 0, TreePart{}
		p := seen[key]
		if p == nil {
			var err error
			if p, err = openLayer(fsys, dir, whole)(e); err != nil {
				return nil, err
			}
			_ = p.close() // only read from
			seen[key] = p
		}
		return &PageFile{Entry: e, path: p.path, index: p.index}, nil
	})
}
