/* Checks that a stray replica is reclaimable only while other replicas have its records, and that
 * such a stray does not stay. */
#pragma once

#include "tests/sim/simulation.h"

void strays_check(const struct checker *checker, const struct server *server);
/* For a healthy cluster. Returns the path of a stray that the server has yet to judge or erase, or
 * NULL. */
const char *strays_find_pending(const struct server *server);
