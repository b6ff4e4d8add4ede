/* Turns what the brokers remember of a topic (snapshot/past.h) into the facts of usual.h. */
#pragma once

#include "console/features/traffic/usual.h"

/* These two need only the overview of the past. */

/* Returns false if the topic's last minutes show that it often pauses for as long as `silent_ms`.
 */
bool stored_past_is_unusual_pause(const struct model *m, const struct model_topic *t,
                                  int64_t silent_ms);
/* Returns the topic's latest stretch at about its present rate, or a zeroed struct if that rate is
 * unknown or too low for a surge. Without the details, it begins at most 16 minutes ago. */
struct surge stored_past_find_surge(const struct model *m, const struct model_topic *t);

/* Returns true if the snapshot has the details, which the next three need. */
bool stored_past_has_details(const struct model *m, const struct model_topic *t);
struct silence_evidence stored_past_read_silence(const struct model *m, const struct model_topic *t,
                                                 int64_t last_write_ms);
/* Returns rate_evidence.short_burst_records for a surge that began at `since_ms`. */
int64_t stored_past_find_short_burst(const struct model *m, const struct model_topic *t,
                                     int64_t since_ms);
void stored_past_read_rate(const struct model *m, const struct model_topic *t, int64_t since_ms,
                           struct rate_evidence *out);
