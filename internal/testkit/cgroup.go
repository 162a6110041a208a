package testkit

import (
	"fmt"
	"os"
)

// InControlGroup returns a command that runs a program as if its control group had a memory limit of so many bytes. It
// simulates only the files that tell the limit, so the kernel enforces nothing. before is a shell command, or "".
func InControlGroup(program string, memoryBytes int64, before string) Command {
	script := fmt.Sprintf(`%s
		mount -t tmpfs none /sys/fs/cgroup
		mkdir /sys/fs/cgroup/sluice
		echo %d >/sys/fs/cgroup/sluice/memory.max
		echo 0::/sluice >/sys/fs/cgroup/group
		echo "30 24 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw" >/sys/fs/cgroup/mounts
		cat >/sys/fs/cgroup/enter <<-END
			#!/bin/sh -e
			mount --bind /sys/fs/cgroup/group /proc/\$\$/cgroup
			mount --bind /sys/fs/cgroup/mounts /proc/\$\$/mountinfo
			exec /bin/bash -c 'exec -a /sys/fs/cgroup/enter "\$0" "\$@"' "$0" "\$@"
		END
		chmod +x /sys/fs/cgroup/enter
		exec /sys/fs/cgroup/enter "$@"`, before, memoryBytes) // an upgrade starts argv[0], and so enters the group, too
	args := []string{"--mount", "sh", "-ec", script, program}
	if os.Geteuid() != 0 {
		args = append([]string{"--user", "--map-root-user"}, args...)
	}
	return Command{Path: "unshare", Args: args}
}
