/* The last steps of opening a log, which bring the derived files in line with load->segments.
 * Worker threads only. */
#pragma once

#include "broker/log/load/load.h"

/* Rebuilds the producer state: loads the newest valid producer snapshot and replays the batches
 * after it. A snapshot from before the first segment is not used, because some batches after it
 * have been deleted.
 *
 * Also deletes the snapshots above the log end offset, and old ones that are not at a segment
 * boundary. */
enum err load_derived_producers(struct load *load, struct env_fs *fs);
/* Writes a new producer snapshot if the newest one is lost or predates the active segment.
 * Otherwise retention could delete batches that are needed to rebuild the producer state. Sets
 * *disk_full if there is no space. */
enum err load_derived_renew_snapshot(struct load *load, struct env_fs *fs, bool *disk_full);
/* Makes the gap indexes match the segments. */
enum err load_derived_gap_indexes(struct load *load, struct env_fs *fs);
