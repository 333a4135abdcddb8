package fsmtest_test

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// searchTreeMachine has a search tree whose shape follows the order of insertion. Restore inserts the keys in order.
type searchTreeMachine struct{ root *searchNode }

type searchNode struct {
	key, count  int
	left, right *searchNode
}

func (m *searchTreeMachine) init() {}

func (m *searchTreeMachine) Apply(l *raft.Log) any {
	var key, count int
	fmt.Sscan(string(l.Data), &key, &count)
	m.add(key, count)
	return nil
}

func (m *searchTreeMachine) add(key, count int) {
	at := &m.root
	for *at != nil && (*at).key != key {
		if key < (*at).key {
			at = &(*at).left
		} else {
			at = &(*at).right
		}
	}
	if *at == nil {
		*at = &searchNode{key: key}
	}
	(*at).count += count
}

func (n *searchNode) appendTo(all [][2]int) [][2]int {
	if n == nil {
		return all
	}
	return n.right.appendTo(append(n.left.appendTo(all), [2]int{n.key, n.count}))
}

func (m *searchTreeMachine) Snapshot() (raft.FSMSnapshot, error) {
	text, err := json.Marshal(m.root.appendTo(nil))
	return written(text), err
}

func (m *searchTreeMachine) Restore(from io.ReadCloser) error {
	var all [][2]int
	err := json.NewDecoder(from).Decode(&all)
	m.root = nil
	for _, one := range all {
		m.add(one[0], one[1])
	}
	return err
}

// prunedTreeMachine loses the root of the tree that Restore has built.
type prunedTreeMachine struct{ searchTreeMachine }

func (m *prunedTreeMachine) Restore(from io.ReadCloser) error {
	err := m.searchTreeMachine.Restore(from)
	if m.root != nil && m.root.right != nil {
		m.root = m.root.right
	}
	return err
}
