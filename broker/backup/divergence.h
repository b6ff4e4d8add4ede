/* The part of backup_timeline.c that the server calls. Event-loop thread only. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct tier;

/* Remembers the checksums of committed metadata batches, before they are applied to the image.
 * The calls are in log order, and may skip what a snapshot has replaced. `tier` may be NULL. */
void timeline_note_batches(struct tier *tier, const uint8_t *batches, size_t size_bytes);
