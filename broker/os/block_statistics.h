/* Reads the kernel's statistics of a block device. They are in memory, so no disk can delay this.
 */
#pragma once

#include "broker/metrics/disk_monitor.h"

/* Returns the counters of the disk that holds `volume_id` (see env_fs_volume_id()). They are zero
 * if /sys is hidden, or the file system has no single device, like NFS, ZFS, Btrfs and overlayfs.
 */
struct disk_counters block_statistics_read(uint64_t volume_id);
/* Returns the size of the readahead window of that disk in bytes, or -1 if it is unknown. */
int64_t block_statistics_readahead_bytes(uint64_t volume_id);
