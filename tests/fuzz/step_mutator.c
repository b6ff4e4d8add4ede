#include "tests/fuzz/step_mutator.h"

#include "common/base/prelude.h"
#include "tests/support/rng.h"

enum mutation { INSERT, INSERT_VARIANT, REPEAT, REMOVE, CHANGE_BYTE, CHANGE_BODY, MUTATIONS };

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);
size_t LLVMFuzzerCustomCrossOver(const uint8_t *a, size_t a_size, const uint8_t *b, size_t b_size,
                                 uint8_t *out, size_t max_size, unsigned seed);

__attribute__((weak)) struct step_limits step_mutator_limits(void)
{
    return (struct step_limits){.steps = STEPS_MAX, .mutations = 48};
}

static void randomize(struct rng *rng, uint8_t *at, size_t size)
{
    FOR_EACH_MUTABLE(byte, at, size) {
        *byte = (uint8_t)rng_next(rng);
    }
}

/* Returns the position of a step, or of the end. */
static size_t choose_boundary(struct rng *rng, size_t size)
{
    return (size_t)rng_below(rng, size / STEP_BYTES + 1) * STEP_BYTES;
}

static size_t mutate(struct rng *rng, uint8_t *data, size_t size, size_t max_size)
{
    enum mutation mutation = size == 0 ? INSERT : (enum mutation)rng_below(rng, MUTATIONS);
    size_t at = size == 0 ? 0 : choose_boundary(rng, size - STEP_BYTES);
    uint8_t step[STEP_BYTES];
    if (mutation == INSERT) {
        randomize(rng, step, STEP_BYTES);
    } else {
        memcpy(step, data + at, STEP_BYTES);
    }
    if (mutation == INSERT_VARIANT || mutation == CHANGE_BODY) {
        size_t kept = 1 + (size_t)rng_below(rng, STEP_HEADER_BYTES);
        randomize(rng, step + kept, STEP_BYTES - kept);
    } else if (mutation == CHANGE_BYTE) {
        randomize(rng, step + rng_below(rng, STEP_BYTES), 1);
    }
    if (mutation == REMOVE) {
        memmove(data + at, data + at + STEP_BYTES, size - at - STEP_BYTES);
        return size - STEP_BYTES;
    }
    if (mutation <= REPEAT && size + STEP_BYTES <= max_size) {
        at = choose_boundary(rng, size);
        memmove(data + at + STEP_BYTES, data + at, size - at);
        size += STEP_BYTES;
    }
    memcpy(data + at, step, STEP_BYTES);
    return size;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    struct rng rng;
    rng_seed(&rng, seed);
    struct step_limits limits = step_mutator_limits();
    max_size = MIN(max_size, limits.steps * STEP_BYTES);
    if (size > max_size) {
        memmove(data, data + choose_boundary(&rng, size - max_size), max_size);
    }
    size = MIN(size, max_size) / STEP_BYTES * STEP_BYTES;
    for (uint64_t i = 1 + rng_below(&rng, limits.mutations); i > 0 && max_size >= STEP_BYTES; i--) {
        size = mutate(&rng, data, size, max_size);
    }
    return size;
}

size_t LLVMFuzzerCustomCrossOver(const uint8_t *a, size_t a_size, const uint8_t *b, size_t b_size,
                                 uint8_t *out, size_t max_size, unsigned seed)
{
    struct rng rng;
    rng_seed(&rng, seed);
    size_t head = choose_boundary(&rng, MIN(a_size, max_size));
    size_t skipped = choose_boundary(&rng, b_size);
    size_t tail = MIN(b_size - skipped, max_size - head);
    memcpy(out, a, head);
    memcpy(out + head, b + skipped, tail);
    return LLVMFuzzerCustomMutator(out, head + tail, max_size, seed);
}
