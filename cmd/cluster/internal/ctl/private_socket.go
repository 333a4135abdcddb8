package ctl

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// This file has Unix sockets that connect only the processes of one user. Their paths may be of any length.

// maxSocketPath is the longest path that fits into the address of a Unix socket; see unix(7).
const maxSocketPath = len(unix.RawSockaddrUnix{}.Path) - 1

// withSocketAddress calls use with an address of the Unix socket at path. A path that is too long is reached through a
// descriptor of its directory.
func withSocketAddress(path string, use func(address string) error) error {
	if len(path) <= maxSocketPath && filepath.IsAbs(path) { // a leading "@" would name an abstract socket
		return use(path)
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	return use(fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path)))
}

// PrivateListener is a Unix socket that accepts only the processes of one user.
type PrivateListener struct {
	*net.UnixListener
	path string
	uid  int
}

// ListenPrivate listens at path for this user. It replaces a socket that a killed process has left, so the caller must
// own the path.
func ListenPrivate(path string) (*PrivateListener, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	l := &PrivateListener{path: path, uid: os.Geteuid()}
	if err := withSocketAddress(path, func(address string) (err error) {
		l.UnixListener, err = net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: address})
		return err
	}); err != nil {
		return nil, fmt.Errorf("listen at %s: %w", path, err)
	}
	l.SetUnlinkOnClose(false) // the address may name a descriptor that is closed by now
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Accept returns the next connection of the listener's user, and closes those of others.
func (l *PrivateListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}
		if checkSocketPeer(conn, l.uid) == nil {
			return conn, nil
		}
		conn.Close()
	}
}

// Close closes and removes the socket.
func (l *PrivateListener) Close() error {
	_ = os.Remove(l.path) // a leftover socket is harmless: the next listener replaces it
	return l.UnixListener.Close()
}

// DialPrivate connects to a Unix socket at which this user listens.
func DialPrivate(ctx context.Context, path string) (conn net.Conn, err error) {
	if err := withSocketAddress(path, func(address string) (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", address)
		return err
	}); err != nil {
		return nil, err
	}
	if err := checkSocketPeer(conn.(*net.UnixConn), os.Geteuid()); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), conn.Close())
	}
	return conn, nil
}

// checkSocketPeer returns an error unless the process at the other end has the given effective user ID.
func checkSocketPeer(conn *net.UnixConn, uid int) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var peer *unix.Ucred
	var peerErr error
	err = raw.Control(func(fd uintptr) {
		peer, peerErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	if err := errors.Join(err, peerErr); err != nil {
		return err
	}
	if int(peer.Uid) != uid {
		return fmt.Errorf("the other process belongs to user %d, not to user %d", peer.Uid, uid)
	}
	return nil
}
