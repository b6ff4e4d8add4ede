/* The cluster fixture's controller listeners. */
#ifndef TESTS_UNIT_QUORUM_CLUSTER_FIXTURE_LISTENER_H
#define TESTS_UNIT_QUORUM_CLUSTER_FIXTURE_LISTENER_H

#include "tests/unit/quorum/cluster_fixture.h"

void member_listen(struct member *member);
/* Closes the listener and its connections. The member must have crashed or completed all
 * requests. */
void member_close_connections(struct member *member, bool crashed);

#endif
