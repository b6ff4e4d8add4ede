/* Runs up to 128 steps of handler_steps.h on a new broker for each input. This is slow, but unlike
 * fuzz_handlers, it learns the long sequences that lead to a timeout or that precede a restart. */
#include "tests/fuzz/forked_runs.h"
#include "tests/fuzz/handler_steps.h"

static struct run run;

void fuzz_set_up(void)
{
    handler_steps_start(&run, NULL);
}

void fuzz_run(const uint8_t *data, size_t size)
{
    FOR_EACH(step, (const struct step *)data, MIN(size / STEP_BYTES, STEPS_MAX)) {
        handler_steps_run(&run, step);
    }
    handler_steps_finish(&run);
}

void fuzz_tear_down(void)
{
    handler_steps_free(&run);
}
