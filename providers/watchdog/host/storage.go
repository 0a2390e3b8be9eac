package host

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// After a reset, the host's services and static pods restart without the API server, and could
// write to shared storage again.

var (
	sharedFilesystem = regexp.MustCompile(`^(nfs4?|cifs|smb3|ceph|glusterfs|gfs2|ocfs2|lustre|gpfs|beegfs|wekafs|fuse\.(glusterfs|ceph|ceph-fuse|sshfs|s3fs|juicefs|rclone|mfs))$`)
	// remoteDisk matches the sysfs path of an iSCSI, Fibre Channel, NVMe over fabrics, Ceph, DRBD
	// or NBD disk.
	remoteDisk = regexp.MustCompile(`/(session\d+|rport-[^/]+|nvme-fabrics|(rbd|drbd|nbd)\d+)(/|$)`)
	// A static pod's UID is a hash, and the only kind without hyphens.
	staticPodMount = regexp.MustCompile(`/pods/([0-9a-f]{32})/volume`)
	kubeletMount   = regexp.MustCompile(`/pods/[-0-9a-f]{36}/volume|/plugins/kubernetes\.io/|/kubelet/plugins/`)
)

// storageObstacle names the writers that would use shared storage after a reset, or returns "".
func (l *Linux) storageObstacle() string {
	writers, err := l.mountedShared()
	if err != nil {
		return fmt.Sprintf("cannot read the machine's mounts: %v", err)
	}
	fstab, err := l.readUpTo("etc/fstab", maxFile)
	if err != nil && len(l.glob("etc/fsta[b]")) > 0 { // A pattern also finds a broken link.
		return fmt.Sprintf("cannot read /etc/fstab: %v; repair or remove that file", err)
	}
	for line := range strings.Lines(fstab) {
		f := append(strings.Fields(line), "defaults")
		if len(f) >= 4 && !strings.HasPrefix(f[0], "#") && !hasOption(f[3], "ro") && (sharedFilesystem.MatchString(f[2]) || hasOption(f[3], "_netdev")) {
			writers = append(writers, l.mountOwner(f[1])...)
		}
	}
	if len(writers) == 0 {
		return ""
	}
	slices.Sort(writers)
	return fmt.Sprintf("after a reset, %.300s would write to shared storage again; if no other machine takes that storage over, pass its mount point to --unshared", strings.Join(slices.Compact(writers), ", "))
}

func hasOption(options, option string) bool {
	return slices.Contains(strings.Split(options, ","), option)
}

// mountedShared returns the writers of shared storage among the host's mounts
// (proc_pid_mountinfo(5)).
func (l *Linux) mountedShared() (writers []string, err error) {
	file, err := os.Open(filepath.Join(l.Root, "proc/1/mountinfo"))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		mount, filesystem, _ := strings.Cut(lines.Text(), " - ")
		m, f := strings.Fields(mount), strings.Fields(filesystem)
		if len(m) < 6 || len(f) < 2 {
			return nil, fmt.Errorf("%s has a line that is not a mount entry", file.Name())
		}
		device, point, options := m[2], m[4], m[5]
		if !hasOption(options, "ro") && !kubeletMount.MatchString(point) && (sharedFilesystem.MatchString(f[0]) || l.onRemoteDisk(device, f[1])) {
			writers = append(writers, l.mountOwner(point)...)
		}
	}
	return writers, lines.Err()
}

// mountOwner names the owner of a mount point, unless it is in Unshared.
func (l *Linux) mountOwner(point string) []string {
	if slices.Contains(l.Unshared, point) {
		return nil
	}
	uid := staticPodMount.FindStringSubmatch(point)
	if uid == nil {
		return []string{"the host at " + point}
	}
	name := uid[1]
	if logs := l.glob("var/log/pods/*_" + uid[1]); len(logs) > 0 {
		name = strings.Replace(strings.TrimSuffix(filepath.Base(logs[0]), "_"+uid[1]), "_", "/", 1)
	}
	return []string{"the static pod " + name}
}

// onRemoteDisk looks up a disk by its device number, or by name if the filesystem uses anonymous
// numbers, as btrfs does.
func (l *Linux) onRemoteDisk(number, source string) bool {
	if !strings.HasPrefix(number, "0:") {
		return isRemoteDevice(filepath.Join(l.Root, "sys/dev/block", number), maxDeviceDepth)
	}
	if !strings.HasPrefix(source, "/dev/") {
		return false
	}
	device, _ := hostFS(l.Root).resolve(source)
	return isRemoteDevice(filepath.Join(l.Root, "sys/class/block", filepath.Base(cmp.Or(device, source))), maxDeviceDepth)
}

// maxDeviceDepth bounds a stack of devices, such as encryption on LVM on RAID on multipath.
const maxDeviceDepth = 8

// isRemoteDevice reports whether a block device in sysfs, or any device below it, is outside the machine.
func isRemoteDevice(device string, depth int) bool {
	place, err := filepath.EvalSymlinks(device)
	if err != nil || depth == 0 {
		return false
	}
	if remoteDisk.MatchString(place) {
		return true
	}
	if _, err := os.Stat(filepath.Join(place, "partition")); err == nil {
		place = filepath.Dir(place)
	}
	parts, _ := filepath.Glob(filepath.Join(place, "slaves/*"))
	if strings.HasPrefix(filepath.Base(filepath.Dir(place)), "nvme-subsys") {
		// A multipath namespace is a sibling of the links to its controllers.
		beside, _ := filepath.Glob(filepath.Join(filepath.Dir(place), "nvme*/transport"))
		for _, transport := range beside {
			parts = append(parts, filepath.Dir(transport))
		}
	}
	return slices.ContainsFunc(parts, func(part string) bool { return isRemoteDevice(part, depth-1) })
}
