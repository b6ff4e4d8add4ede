/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* Implements `cluster check`, `broker check` and `group check`, which report in the exit status. */
/* Prints the health report and returns CHECK_OK or another status. With o->wait_healthy, first
 * waits up to o->timeout_ms for the cluster to become healthy. */
int health_check_run(const struct options *o);
/* These make the command's argument the subject of the check. */
enum err health_check_prepare_cluster(struct options *o, struct err_text *text);
enum err health_check_prepare_broker(struct options *o, struct err_text *text);
enum err health_check_prepare_group(struct options *o, struct err_text *text);

/* `cluster describe --id`, `topic list --names` and `broker list --apis`. Each returns the exit
 * status: 0, 1 if the login failed, 2 for invalid arguments, or 3 if a broker did not respond. */
int metadata_listings_cluster_id(const struct options *o);
int metadata_listings_topic_names(const struct options *o);
int metadata_listings_apis(const struct options *o);
