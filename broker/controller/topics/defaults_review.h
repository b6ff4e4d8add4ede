/* Keeps the defaults of existing topics in step with their replicas and with what operators have
 * set (default_replication.h). Event-loop thread only.
 *
 * After a change of the metadata or of the brokers' settings, a pass visits the rows of
 * STORED_REPLICATION_DEFAULTS in bounded steps. It stores or removes the topic's minimum ISR,
 * updates the factor for self-healing, and deletes the row of a topic that is gone. */
#pragma once

struct controller;

void defaults_review_start(struct controller *controller);
void defaults_review_stop(struct controller *controller);
