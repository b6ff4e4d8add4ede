/* Adds a voter to a dynamic metadata quorum, or removes one (KIP-853).
 *
 * The row's old and new values are the voter's directory id, and its detail holds the listeners.
 * The quorum's leader checks that a new voter is reachable and has caught up. */

#include "console/client/admin/cluster.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/undo.h"
#include "console/core/health/voters.h"
#include "console/core/snapshot/planned_outages.h"
#include "console/core/text/shared_options.h"
#include "console/features/quorum/kinds.h"

enum { MAX_LISTENERS = 16 };

static const struct parameter removal_parameters[] = {
    {OPTION_ALLOW_TWO_VOTERS, STORED_IN(struct voter_change, allows_two_voters)},
    {.name = nullptr},
};

/* Parses "NAME://HOST:PORT,..." into `arena`. Returns the number of listeners, or 0 on an error. */
static int parse_listeners(const char *list, struct arena *arena,
                           struct admin_listener out[MAX_LISTENERS])
{
    int count = 0;
    for (char *rest = arena_strdup(arena, list); rest != NULL; count++) {
        struct client_address address;
        char *name = strsep(&rest, ",");
        char *separator = strstr(name, "://");
        if (count == MAX_LISTENERS || separator == NULL || separator == name ||
            client_address_parse(separator + 3, &address, NULL) != ERR_NONE || address.port == 0) {
            return 0;
        }
        *separator = '\0';
        for (char *c = name; *c != '\0'; c++) {
            *c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c; /* As ListenerName does. */
        }
        out[count] = (struct admin_listener){name, arena_strdup(arena, address.host), address.port};
    }
    return count;
}

enum err quorum_voters_set_node(struct action_spec *spec, const char *word, struct err_text *text)
{
    return action_parse_number(word, "a node id", 0, INT32_MAX, &spec->broker, text);
}

static const char *check_listeners(UNUSED void *member, const char *word)
{
    LOCAL_ARENA(arena);
    struct admin_listener listeners[MAX_LISTENERS];
    return parse_listeners(word, &arena, listeners) > 0
               ? NULL
               : "the node's controller listeners, such as CONTROLLER://host4:9093";
}

static const struct parameter addition_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct voter_change, endpoints), .parse = check_listeners},
    {.name = nullptr},
};

static enum err undo(struct action_spec *spec, struct err_text *text)
{
    const struct action_row *row = spec->entry->rows;
    struct admin_listener listeners[MAX_LISTENERS];
    if (spec->entry->row_count != 1 ||
        (row->from_text != NULL &&
         (row->detail == NULL || parse_listeners(row->detail, &spec->arena, listeners) == 0))) {
        err_set(text, "action %s does not record the voter's listeners; use `quorum add-voter`",
                spec->entry->id);
        return ERR_UNSUPPORTED;
    }
    *(struct voter_change *)spec->data = (struct voter_change){
        row->from_text != NULL ? row->detail : NULL, .directory_id = row->from_text};
    return ERR_NONE;
}

/* Returns the voter or observer with this id, or NULL. A node whose disk was replaced is listed
 * once for each directory, so the one that fetched last is preferred. */
static const struct model_voter *find_node(const struct model *m, int32_t id, bool is_voter)
{
    const struct model_voter *found = NULL;
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (v->node == id && v->voter == is_voter &&
            (found == NULL || v->last_fetch_ms > found->last_fetch_ms)) {
            found = v;
        }
    }
    return found;
}

static const char *directory_of(struct action_plan *plan, const struct model_voter *v)
{
    return v == NULL ? NULL : arena_strdup(&plan->arena, UUID_TEXT(&v->directory_id));
}

static void plan_addition(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, const char *name)
{
    const struct voter_change *change = spec->data;
    const struct model_voter *voter = find_node(m, spec->broker, true);
    const struct model_voter *observer = find_node(m, spec->broker, false);
    const char *directory = directory_of(plan, observer);
    if (voter != NULL && observer != NULL && observer->last_fetch_ms > voter->last_fetch_ms) {
        text_add(plan->notice,
                 "Cannot add the voter: %s is a voter with an earlier metadata directory. Run "
                 "`barnabas quorum remove-voter %d` first.",
                 name, (int)spec->broker);
    } else if (voter != NULL) {
        PLAN_NOTHING_TO_DO(plan, "%s is already a voter.", name);
    } else if (observer == NULL) {
        text_add(plan->notice,
                 "Cannot add the voter: %s is not an observer of the quorum. Start it with the "
                 "controller role, and wait until `barnabas quorum describe` lists it.",
                 name);
    } else if (change->directory_id != NULL && strcmp(change->directory_id, directory) != 0) {
        action_leave_out(plan, name, -1, "it has a new metadata directory; use `quorum add-voter`");
    } else {
        struct action_row *row = action_resource_row(plan, name, NULL, directory);
        row->detail = change->endpoints;
        row->data = arena_dup(&plan->arena, &observer->directory_id, sizeof observer->directory_id);
        text_sanitize(change->endpoints, action_add_detail(plan, "listeners"));
        plan->possible = true;
    }
}

/* A node that runs with a new metadata directory must lose its old vote to get a new one. */
static bool may_leave_two_voters(const struct action_spec *spec, const struct model *m)
{
    const struct model_voter *successor = find_node(m, spec->broker, false);
    return ((const struct voter_change *)spec->data)->allows_two_voters || spec->undo ||
           (successor != NULL && model_voter_is_active(m, successor));
}

static void refuse_beside_mark(struct action_plan *plan, const struct model *m,
                               const struct planned_outage *mark)
{
    text_add(plan->notice,
             "Cannot remove the voter: %s, and without both, the quorum would lose its majority",
             TEXT_SAFE(planned_outage_text(m, mark, TEXT_BUFFER)));
    if (planned_outage_is_abandoned(mark)) {
        text_add(plan->notice, ". That console is silent; ");
        planned_outage_advise(mark, plan->notice);
    } else {
        text_add(plan->notice, ". Wait until that has ended; see `barnabas cluster check`.");
    }
}

static void plan_removal(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, const char *name)
{
    const struct model_voter *voter = find_node(m, spec->broker, true);
    int remaining = 0;
    int active = 0;
    int marked = 0;
    const struct planned_outage *first_mark = NULL;
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        remaining += v->voter && v != voter;
        bool is_active = v != voter && model_voter_is_dependable(m, v);
        const struct planned_outage *mark = is_active ? planned_outage_find(m, v->node) : NULL;
        active += is_active;
        marked += mark != NULL;
        first_mark = first_mark != NULL ? first_mark : mark;
    }
    if (voter == NULL) {
        text_add(plan->notice, "Cannot remove the voter: %s is not a voter.", name);
    } else if (remaining == 0) {
        text_add(plan->notice, "Cannot remove the only voter.");
    } else if (active <= remaining / 2) {
        text_add(plan->notice,
                 "Cannot remove the voter: only %d of the other %d are following the leader, so "
                 "the quorum would lose its majority.",
                 active, remaining);
    } else if (active - marked <= remaining / 2) {
        refuse_beside_mark(plan, m, first_mark);
    } else if (model_voter_is_one_of_three(m, spec->broker) && !may_leave_two_voters(spec, m)) {
        text_add(plan->notice, "Cannot remove the voter: " VOTERS_TWO_REFUSAL ".");
    } else {
        struct action_row *row = action_resource_row(plan, name, directory_of(plan, voter), NULL);
        row->detail = arena_strdup_or_null(&plan->arena, voter->endpoints);
        row->data = arena_dup(&plan->arena, &voter->directory_id, sizeof voter->directory_id);
        PLAN_ALLOW(plan, "%sA running node with controller.quorum.auto.join.enable may join again.",
                   voter->node == m->quorum.leader
                       ? "This node is the leader, so the others will elect a new one. "
                       : "");
        PLAN_EFFECT(plan, EFFECT_REMOVES_VOTER, .broker = spec->broker);
        text_format(plan->confirm_name, "%d", (int)spec->broker);
    }
}

static bool plan_change(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, UNUSED struct err_text *text)
{
    const struct model_part *part = &m->parts[MODEL_QUORUM];
    const struct model_feature *kraft = model_find_feature(m, "kraft.version");
    const char *name = arena_printf(&plan->arena, "node %d", (int)spec->broker);
    bool adds = ((const struct voter_change *)spec->data)->endpoints != NULL;
    int voters = model_count_voters(m).all;
    text_add(plan->title, adds ? "Add %s to the voters" : "Remove %s from the voters", name);
    action_resource_begin(plan, 1);
    if (part->state != MODEL_READ || m->features_read_ms == 0) {
        plan->pending = part->error == NULL;
        text_add(plan->notice, "%s%s.",
                 plan->pending ? "Waiting for the quorum" : "Cannot read the quorum: ",
                 plan->pending ? "" : TEXT_SAFE(part->error));
    } else if (kraft == NULL || kraft->level == 0) {
        text_add(plan->notice,
                 "Cannot change the voters: the quorum is static (kraft.version 0), "
                 "so controller.quorum.voters fixes them. Replace a lost voter with "
                 "a node of the same id and address. While all voters run, `barnabas "
                 "cluster alter --upgrade-feature kraft.version=1` makes it dynamic.");
    } else if (!spec->undo ||
               undo_restores_text(plan, spec->entry->rows,
                                  directory_of(plan, find_node(m, spec->broker, true)))) {
        (adds ? plan_addition : plan_removal)(plan, spec, m, name);
    }
    if (plan->possible && adds) {
        PLAN_DETAIL(plan, "voters", "%d -> %d, of which %d may fail", voters, voters + 1,
                    voters / 2);
    }
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s, with directory id %s",
             row->to_text != NULL ? "observer -> voter" : "voter -> observer",
             row->to_text != NULL ? row->to_text : row->from_text);
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    if (a->plan.row_count == 0) {
        return;
    }
    kafka_command_begin(out, a, "kafka-metadata-quorum.sh");
    if (a->plan.rows->to_text != NULL) {
        bytes_printf(out,
                     " add-controller # on node %d, with its server.properties in --command-config",
                     (int)a->spec.broker);
    } else {
        bytes_printf(out, " remove-controller --controller-id %d", (int)a->spec.broker);
        kafka_command_option(out, "--controller-directory-id", a->plan.rows->from_text);
    }
}

static void send_request(struct admin_request *r, const struct action *a)
{
    const struct action_row *row = a->plan.rows;
    struct admin_voter voter = {a->cluster_id, a->spec.broker, *(const struct uuid *)row->data};
    if (row->to_text == NULL) {
        admin_remove_voter(admin_request_admin(r, NULL), voter);
        return;
    }
    struct admin_listener listeners[MAX_LISTENERS];
    int count = parse_listeners(row->detail, &r->arena, listeners);
    admin_add_voter(admin_request_admin(r, NULL), voter, listeners, count);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    for (int i = 0; i < m->quorum.node_count && m->quorum.nodes[i].voter; i++) {
        text_add(now, "%s%d", i == 0 ? "voters " : ",", (int)m->quorum.nodes[i].node);
    }
    return (find_node(m, a->spec.broker, true) != NULL) == (a->plan.rows->to_text != NULL);
}

static void describe_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Done: %s.", a->plan.title);
    if (a->plan.rows->to_text == NULL) {
        text_add(headline,
                 " If it is gone for good, also run: barnabas broker unregister --controller %d "
                 "--confirm %d",
                 (int)a->spec.broker, (int)a->spec.broker);
    }
}

/* The command that has listeners as its second argument adds a voter. Even with --standard-apis,
 * the marks of planned outages must be read where they are kept, which is MODEL_HEALING. */
#define VOTER_CHANGE                                                                               \
    .name = "quorum-voter", .sharing = SHARES_PLAN, .arguments = {quorum_voters_set_node},         \
    .reads.needs = {.parts = 1u << MODEL_QUORUM | 1u << MODEL_SETTINGS | 1u << MODEL_HEALING,      \
                    .features = true},                                                             \
    ACTION_READS_QUORUM, .plan = plan_change, .preview.row = format_row,                           \
    .preview.kafka_command = kafka_command, .send = send_request, .verify = verify,                \
    .outcome.state_label = "quorum", .outcome.done = describe_success,                             \
    .outcome.failed = "The voter change failed",                                                   \
    .outcome.api = "AddRaftVoter and RemoveRaftVoter",                                             \
    .outcome.unknown =                                                                             \
        "The change may still take effect. Check `barnabas quorum describe`, and that the "        \
        "leader can reach a new voter's listener.",                                                \
    .replay.undo = undo

const struct action_ops action_add_voter = {VOTER_CHANGE, .parameters = addition_parameters,
                                            .rights.on_cluster = ACL_ALTER};
const struct action_ops action_remove_voter = {VOTER_CHANGE, .parameters = removal_parameters,
                                               .rights.on_cluster = ACL_ALTER};
