/* A seeded xoshiro256** generator for simulation and jitter. It is not cryptographically secure. */
#pragma once

#include <stdint.h>

struct rng {
    uint64_t s[4];
};

void rng_seed(struct rng *r, uint64_t seed);
uint64_t rng_next(struct rng *r);
/* Returns a uniformly distributed random number in [0, bound). `bound` must be positive. */
uint64_t rng_below(struct rng *r, uint64_t bound);
