/* Runs a few steps of handler_steps.h for each input, on a broker that stays in the process. Three
 * clients are super users. The fourth is a tenant, who must never see another's names or data.
 *
 * A failure can depend on earlier inputs, so the file that FUZZ_STEPS names receives all steps
 * since the broker was created. To repeat the failure, pass that file as the input: an input that
 * is longer than the mutator's starts with a new broker. */
#include "broker/server/server_internal.h"
#include "common/wire/messages/create_topics.h"
#include "tests/fuzz/handler_steps.h"
#include "tests/fuzz/other_tenant.h"
#include "tests/fuzz/persistent_runs.h"

enum { INPUT_STEPS_MAX = 4, BROKER_STEPS_MAX = 1500, REMEMBERED_RESPONSES = 16 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct run run;
static struct tenant tenant;
static size_t step_count;
static FILE *step_file;

/* The limit varies, because most mutations add a step, and all inputs would reach a fixed one. */
struct step_limits step_mutator_limits(void)
{
    static size_t calls;
    return (struct step_limits){.steps = 1 + calls++ % INPUT_STEPS_MAX, .mutations = 2};
}

void fuzz_tear_down(void)
{
    if (run.broker != NULL) {
        handler_steps_finish(&run);
        handler_steps_free(&run);
    }
}

static void replace_broker(void)
{
    fuzz_tear_down();
    handler_steps_start(&run, "super.users=User:ANONYMOUS;User:forwarded");
    tenant = other_tenant_add(run.broker);
    run.clients[run.client_count++].tenant = &tenant;
    persistent_runs_begin();
    step_count = 0;
    const char *path = getenv("FUZZ_STEPS");
    if (path != NULL) {
        step_file = step_file == NULL ? fopen(path, "w") : freopen(path, "w", step_file);
        ASSERT(step_file != NULL);
    }
}

/* Most requests name topic-0, so its deletion would waste all later inputs. */
static void restore_topic(void)
{
    struct populated_broker *b = run.broker;
    if (image_topic_by_id(b->node->broker->image, &b->topic_ids[0]) == NULL) {
        struct create_topics_request_topic topic = {
            .name = wire_str("topic-0"), .num_partitions = b->size, .replication_factor = 1};
        const struct create_topics_response *response = populated_broker_call(
            b, &(struct recipe){.key = WIRE_CREATE_TOPICS, .version = 7},
            &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 500}, 1000,
            &run.arena);
        /* An earlier step may have set a policy that forbids the topic. */
        bool is_created = response != NULL && response->topics.items->error_code == KAFKA_NONE;
        b->topic_ids[0] = is_created ? response->topics.items->topic_id : b->node->topic_id;
    }
}

static void forget_oldest_responses(struct client_state *c)
{
    int excess = c->response_count - REMEMBERED_RESPONSES;
    if (excess > 0) {
        c->response_count -= excess;
        memmove(c->responses, c->responses + excess, REMEMBERED_RESPONSES * sizeof *c->responses);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t count = MIN(size / STEP_BYTES, BROKER_STEPS_MAX);
    if (run.broker == NULL || count > INPUT_STEPS_MAX || step_count + count > BROKER_STEPS_MAX) {
        replace_broker();
    }
    step_count += count;
    if (step_file != NULL) {
        ASSERT(fwrite(data, STEP_BYTES, count, step_file) == count && fflush(step_file) == 0);
    }
    FOR_EACH(step, (const struct step *)data, count) {
        handler_steps_run(&run, step);
        forget_oldest_responses(&run.clients[step->client].state);
        restore_topic();
    }
    return 0;
}
