/* Checks what the brokers remember of the writes to the run's topics:
 *
 * - All brokers together never count more records than the topic has committed, so a retry, a
 *   change of leader or a restart counts none twice.
 * - After a restart, a broker's store has every record that it had counted, except in a period that
 *   it marks as lost, and no others. That includes the restored copy of a running or crashed
 *   broker. */
#pragma once

#include "tests/sim/simulation.h"

struct activity_checker *activity_checker_new(struct simulation *run);
void activity_checker_free(struct activity_checker *checker);
void activity_check(struct activity_checker *checker, const struct server *server);
/* Excuses the writes that a server has counted since `copied_us`, as it returns to that state. */
void activity_excuse_restore(const struct server *server, int64_t copied_us);
