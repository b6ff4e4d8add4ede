#include "console/actions/engine/admin_request.h"
#include "console/model/damage.h"

static void read_response(struct admin_request *r, const void *body)
{
    const struct skip_damage_response *response = body;
    admin_request_set_error(r, response->error_code, response->error_message);
}

void admin_send_skip_damage(struct admin_request *r, struct admin_client *client,
                            const struct action_plan *plan, admin_request_done_fn *done, void *ctx)
{
    const struct damaged_range *range = plan->rows[0].damage;
    struct skip_damage_request body = {.topic = wire_str(range->topic),
                                       .topic_id = plan->rows[0].topic_id,
                                       .partition = range->partition,
                                       .first_offset = range->first_offset,
                                       .next_offset = range->next_offset,
                                       .accept_unavailable_source =
                                           range->state == DAMAGE_SOURCE_UNAVAILABLE};
    *r = (struct admin_request){
        .plan = plan, .read_response = read_response, .done = done, .ctx = ctx};
    struct client_request request =
        admin_request_prepare(r, WIRE_SKIP_DAMAGE, arena_dup(&r->arena, &body, sizeof body));
    admin_client_send(client, cluster_broker(range->broker), &request);
}
