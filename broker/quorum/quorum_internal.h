/* Private declarations of the quorum's top layer. README.md describes the layers. */
#pragma once

#include "broker/quorum/handlers/handlers.h"

void quorum_listener_init(struct quorum *quorum);

void quorum_requests_init(struct quorum *quorum);
void quorum_requests_free(struct quorum *quorum);

/* Sends the requests that are due, checks the invariants and re-arms the timer. */
void quorum_poll(struct quorum *quorum);
/* Resigns, and sends EndQuorumEpoch. */
void quorum_step_down(struct quorum *quorum, const char *why);
