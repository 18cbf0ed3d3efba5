package agent

import (
	"bytes"
	"encoding/binary"
	"math"
	"syscall"
	"testing"
)

// aclWithMask encodes the ACL "user::rw-, user:1234:rw-, group::---, other::---" with a mask, in the kernel's format.
func aclWithMask(mask uint16) []byte {
	const noID = math.MaxUint32
	entries := []struct {
		Tag, Permissions uint16
		ID               uint32
	}{{0x01, 6, noID}, {0x02, 6, 1234}, {0x04, 0, noID}, {0x10, mask, noID}, {0x20, 0, noID}}
	acl, _ := binary.Append([]byte{2, 0, 0, 0}, binary.LittleEndian, entries)
	return acl
}

func TestAReplacedFileKeepsItsLabelAndACL(t *testing.T) {
	label := []byte("system_u:object_r:httpd_config_t:s0\x00")
	for name, c := range map[string]struct {
		xattr, setting string
		before, after  []byte
	}{
		"label":           {"security.selinux", "", label, label},
		"ACL":             {"system.posix_acl_access", "", aclWithMask(6), aclWithMask(6)},
		"ACL with a mode": {"system.posix_acl_access", `mode = "0640"`, aclWithMask(6), aclWithMask(4)},
		"other attribute": {"user.checksum", "", []byte("old"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, selfAt(1, `{"x":"1"}`))
			g.resource("a", showX, c.setting, reloadCmd("echo >> reloads"))
			g.write("out/a", "old")
			if err := syscall.Setxattr("out/a", c.xattr, c.before, 0); err != nil {
				t.Skipf("cannot set %s: %v", c.xattr, err)
			}
			g.must(g.once())
			g.must(g.once())
			g.expectFile("out/a", "1")
			g.expectFile("reloads", "\n")
			if got, err := readXattr("out/a", c.xattr); err != nil || !bytes.Equal(got, c.after) {
				t.Fatalf("got %q, %v; want %q", got, err, c.after)
			}
		})
	}
}

func TestOnlyANewFileInheritsTheDefaultACLOfItsFolder(t *testing.T) {
	g := newGuest(t, selfAt(1, `{"x":"1"}`))
	g.resource("replaced", showX, `mode = "0640"`)
	g.resource("new", showX, `mode = "0640"`)
	g.write("out/replaced", "old")
	if err := syscall.Setxattr("out", "system.posix_acl_default", aclWithMask(6), 0); err != nil {
		t.Skipf("cannot set a default ACL: %v", err)
	}
	g.must(g.once())
	for name, want := range map[string][]byte{"out/replaced": nil, "out/new": aclWithMask(4)} {
		g.expectFile(name, "1")
		if got, err := readXattr(name, posixACL); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s has the ACL %q, %v; want %q", name, got, err, want)
		}
	}
}
