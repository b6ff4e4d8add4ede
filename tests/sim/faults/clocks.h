/* Moves the servers' wall clocks by minutes or by years, and checks that a jump of years neither
 * expires anything early nor stamps anything with a time at which it would. */
#pragma once

#include "tests/sim/simulation.h"

/* Returns true if every server is ready and trusts its clock. */
bool clocks_are_trusted(const struct simulation *run);
/* Call this before the other faults begin. It may give all servers but one the same wrong time, and
 * returns for how many milliseconds the faults must then last. */
int64_t clocks_begin(struct simulation *run);
void clocks_jump(struct server *server);
/* Call this before a server starts. */
void clocks_on_start(struct server *server);
/* Sets all wall clocks right. */
void clocks_end(struct simulation *run);
/* Checks the invariant, and acts as the operator. Call it after every event. */
void clocks_step(struct simulation *run);
/* Returns the latest time by which the server may expire a record that is kept for `retention_ms`.
 */
int64_t clocks_latest_ms(const struct server *server, int64_t retention_ms);
