/* The recent failures of clients that each broker reports, and the health conditions that they
 * raise. Clients choose most of the strings, so advice never contains them. */
#pragma once

#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/clients.h"

/* Returns how many of broker_status.client_failures are valid: none if the report is outdated. */
int client_failures_of_broker(const struct model *m, const struct model_broker *b);
/* Returns the condition that the failure raises, or MODEL_REASON_NONE if it is brief or over. */
enum model_reason_id client_failure_reason(const struct model_client_failure *f);
/* Returns the condition whose advice suits the failure, whatever its state. */
enum model_reason_id client_failure_condition(const struct model_client_failure *f);
/* Returns a static remedy for the failure's error, or else `advice`. */
const char *client_failure_remedy(const struct model_client_failure *f, const char *advice);

int64_t client_failures_count(const struct model *m, enum model_reason_id reason);
/* Returns a condition's most frequent failure, preferably that of a known user, or NULL. */
const struct model_client_failure *client_failures_worst(const struct model *m,
                                                         enum model_reason_id reason);
/* Adds the client, the error and the remedy to the cause of the failure's condition. */
void client_failure_describe(const struct model *m, const struct model_client_failure *f,
                             const char *advice, struct model_cause *out);
/* Replaces the start of that cause with what the failure means for the producer's records, if its
 * writes have timed out. This suits a line whose cause is named above it. */
void client_failure_describe_harm(const struct model_client_failure *f, struct model_cause *out);

/* Returns true if the broker has recently refused connections at one of its limits. */
bool client_failures_at_connection_limit(const struct model *m, const struct model_broker *b);
/* Returns the repeated failed login of an application that works only because its connections are
 * older, or NULL. The user and the host must match, so a stranger cannot cause this. */
const struct model_client_failure *client_failures_find_outdated_login(const struct model *m);
