/* AlterSelfHealing, a private API (common/wire/schema/alter_self_healing.msg, which lists the
 * errors). It only writes rows. The loops of self-healing and of evacuations act on them in their
 * next steps. */
#include "broker/controller/brokers/cordons.h"
#include "broker/controller/healing/healing_internal.h"
#include "broker/controller/healing/planned_outages.h"
#include "broker/controller/mixed_cluster.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_self_healing.h"

enum { REQUEST_BROKERS_MAX = 256 };

struct alteration {
    struct healing *healing;
    const struct image *image;
    struct api_call *call;
    const struct alter_self_healing_request *request;
    struct image_ids brokers;
    struct record_list *records;
    int32_t remaining_count; /* the brokers that could receive replicas after a drain */
    bool only_changes_rate;  /* of work in progress, so the cancelled moves stay cancelled */
};

DEFINE_REJECT(alter_self_healing)

/* Rejects the request with a formatted message. */
#define REFUSE(self, error, ...)                                                                   \
    alter_self_healing_reject((self)->call, KAFKA_##error,                                         \
                              arena_printf((self)->call->arena, __VA_ARGS__))

static bool is_refused(const struct alteration *self)
{
    return ((const struct alter_self_healing_response *)self->call->response)->error_code != 0;
}

/* A broker in maintenance counts, because it is expected back. */
static bool can_receive(const struct alteration *self, int32_t id)
{
    const struct image_broker *broker = image_broker(self->image, id);
    return broker != NULL && (!broker->fenced || row_has_maintenance(self->image, id)) &&
           !cordons_exclude_broker(self->image, broker) && !ids_contain(self->brokers, id);
}

static bool check_replication_factor(struct alteration *self, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = topic->partitions[i];
        if (partition == NULL || partition->replicas.count <= self->remaining_count) {
            continue;
        }
        int32_t factor = reassign_target_count(partition);
        int32_t available = self->remaining_count;
        bool is_affected = false;
        for (int32_t k = 0; k < factor; k++) {
            int32_t id = partition->replicas.ids[k];
            bool leaves = ids_contain(self->brokers, id) || stored_table_has_drain(self->image, id);
            is_affected |= leaves;
            available += !leaves && !can_receive(self, id);
        }
        if (is_affected && available < factor) {
            REFUSE(self, INVALID_REPLICATION_FACTOR,
                   "topic %s has a replication factor of %" PRId32 ", but only %" PRId32
                   " broker%s would remain for it; add a broker, or lower the replication factor",
                   topic->name, factor, QUANTITY(available));
            return false;
        }
    }
    return true;
}

static void check_drain(struct alteration *self)
{
    bool is_new = false;
    HASH_FOREACH(broker, self->healing->brokers) {
        self->remaining_count += can_receive(self, broker->id);
        is_new |= ids_contain(self->brokers, broker->id) &&
                  !stored_table_has_drain(self->image, broker->id);
    }
    if (is_new && self->remaining_count == 0) {
        REFUSE(self, INVALID_REPLICATION_FACTOR,
               "no broker would remain for new replicas; add a broker first");
    } else if (is_new && self->remaining_count < image_replica_count_bound(self->image)) {
        /* A cluster with enough partitions to make this slow has brokers to spare. */
        FOR_EACH_TOPIC(topic, self->image) {
            if (!check_replication_factor(self, topic)) {
                break;
            }
        }
    }
}

static void check_start(struct alteration *self, struct goal_id id, const struct goal *goal,
                        const struct healing_broker *broker)
{
    if (id.trigger != HEALING_DRAIN && row_has_maintenance(self->image, id.broker_id)) {
        REFUSE(self, INVALID_REQUEST,
               "broker %" PRId32 " is marked as in maintenance; end its maintenance first",
               id.broker_id);
    } else if (id.trigger == HEALING_REBUILD && broker->absence == CAUSE_NONE && goal == NULL) {
        REFUSE(self, INVALID_REQUEST,
               "broker %" PRId32 " is running and has lost no replica; to empty it, drain it",
               id.broker_id);
    } else if (id.trigger == HEALING_FILL && stored_table_has_drain(self->image, id.broker_id)) {
        /* A preview assumes that the client cancels the drain first. */
        if (self->request->preview_id == 0) {
            REFUSE(self, INVALID_REQUEST,
                   "broker %" PRId32 " is drained or being drained; cancel the drain first",
                   id.broker_id);
        }
    } else if (id.trigger == HEALING_FILL && !broker->is_usable) {
        REFUSE(self, INVALID_REQUEST,
               "broker %" PRId32 " is down or cordoned, so it cannot receive replicas",
               id.broker_id);
    } else if (goal == NULL && HASH_COUNT(self->healing->goals) >= GOALS_MAX) {
        REFUSE(self, INVALID_REQUEST,
               "the cluster already has %d self-healing goals; cancel some first", GOALS_MAX);
    }
}

static void start_goal(struct alteration *self, int32_t broker_id)
{
    struct controller *controller = self->healing->controller;
    struct goal_id id = {(enum healing_trigger)self->request->trigger, broker_id};
    const struct goal *goal = goal_find(self->healing, id);
    const struct healing_broker *broker = healing_broker_of(self->healing, broker_id);
    check_start(self, id, goal, broker);
    struct goal_row previous = goal != NULL ? goal->row : (struct goal_row){.status = GOAL_DONE};
    self->only_changes_rate = previous.status == GOAL_REQUESTED &&
                              goal->state == HEALING_GOAL_RUNNING &&
                              previous.bytes_per_second != self->request->max_bytes_per_second;
    struct goal_row row = previous;
    if (previous.status == GOAL_DONE) {
        row = (struct goal_row){.cause = previous.cause,
                                .since_ms = env_timestamp_ms(controller->env)};
    }
    row.status = GOAL_REQUESTED;
    row.cause = id.trigger == HEALING_REBUILD ? broker->absence : row.cause;
    row.updated_ms = MAX(env_timestamp_ms(controller->env), previous.updated_ms + 1);
    row.absent_ms = broker->absence != CAUSE_NONE ? MAX(broker->absent_ms, 1) : 0;
    row.bytes_per_second = self->request->max_bytes_per_second;
    row_write_goal(self->image, id, &row, self->records);
    if (id.trigger == HEALING_DRAIN) {
        row_write_goal(self->image, (struct goal_id){HEALING_FILL, broker_id}, NULL, self->records);
    }
    controller_audit(
        controller, self->call, "requested %s at %s/s per broker", explain_goal(id).text,
        quantity_size(row.bytes_per_second > 0 ? row.bytes_per_second
                                               : self->healing->config.max_bytes_per_second)
            .text);
}

static void cancel_goal(struct alteration *self, int32_t broker_id)
{
    struct controller *controller = self->healing->controller;
    struct goal_id id = {(enum healing_trigger)self->request->trigger, broker_id};
    const struct goal *goal = goal_find(self->healing, id);
    if (goal == NULL) {
        return;
    }
    struct goal_row row = goal->row;
    bool may_recur = trigger_of(id.trigger)->find_cause != NULL && row.status != GOAL_DONE;
    row.status = GOAL_DECLINED;
    row_write_goal(self->image, id, may_recur ? &row : NULL, self->records);
    if (id.trigger == HEALING_DRAIN) {
        cordons_lift_drain(self->image, &controller->disk_usage, broker_id, self->records);
    }
    controller_audit(controller, self->call, "cancelled %s", explain_goal(id).text);
}

/* Adds or deletes a row that holds the current time. Returns false if nothing changes. */
static bool set_mark(struct alteration *self, enum stored_table table, const char *key, bool is_set)
{
    if (is_set == stored_table_has(self->image, table, key)) {
        return false;
    }
    if (is_set && stored_table_room(self->image, table) <= self->records->count) {
        REFUSE(self, INVALID_REQUEST, "the cluster cannot store more marks; remove some first");
    }
    if (is_set) {
        stored_table_put_number(self->records, table, key,
                                env_timestamp_ms(self->healing->controller->env));
    } else {
        stored_table_delete(self->records, table, key);
    }
    return true;
}

static void set_pause(struct alteration *self, int32_t broker_id)
{
    ASSERT(broker_id == NO_BROKER);
    bool pauses = self->request->operation == HEALING_PAUSE;
    if (set_mark(self, STORED_CLUSTER, STORED_KEY_PAUSED, pauses)) {
        controller_audit(self->healing->controller, self->call, "%s self-healing",
                         pauses ? "paused" : "resumed");
    }
}

/* Returns false if nothing changes. */
static bool set_evacuation(struct alteration *self, int32_t broker_id, enum evacuation_state state)
{
    struct controller *controller = self->healing->controller;
    struct stored_key key = stored_key_of_broker(broker_id);
    bool is_new = !stored_table_has(self->image, STORED_EVACUATIONS, key.text);
    int32_t kafka_id = mixed_cluster_find_kafka_node(controller);
    if (kafka_id >= 0 && (is_new || evacuation_hands_off(state))) {
        REFUSE(self, UNSUPPORTED_VERSION,
               "the controller cannot move the leaders, because node %" PRId32
               " runs Apache Kafka, or has not registered yet",
               kafka_id);
        return false;
    }
    if (is_new && stored_table_room(self->image, STORED_EVACUATIONS) <= self->records->count) {
        REFUSE(self, INVALID_REQUEST, "the cluster cannot store more marks; remove some first");
        return false;
    }
    if (stored_table_number(self->image, STORED_EVACUATIONS, key.text) == state) {
        return false;
    }
    stored_table_put_number(self->records, STORED_EVACUATIONS, key.text, state);
    if (!self->request->validate_only) {
        evacuation_wake(controller);
    }
    return true;
}

static bool set_maintenance(struct alteration *self, int32_t broker_id, bool is_set)
{
    return set_mark(self, STORED_MAINTENANCE, stored_key_of_broker(broker_id).text, is_set);
}

static void begin_maintenance(struct alteration *self, int32_t broker_id)
{
    if (set_maintenance(self, broker_id, true)) {
        controller_audit(self->healing->controller, self->call,
                         "began the maintenance of broker %" PRId32, broker_id);
    }
}

/* A broker in maintenance is not rebuilt, and leads a partition only if no other broker can.
 * `cluster restart` begins and ends maintenance for each broker, but an evacuated broker stays
 * evacuated. */
static void evacuate(struct alteration *self, int32_t broker_id)
{
    struct controller *controller = self->healing->controller;
    bool is_maintenance =
        self->request->operation == HEALING_EVACUATE || row_has_maintenance(self->image, broker_id);
    bool begins_maintenance = set_maintenance(self, broker_id, is_maintenance);
    if (set_evacuation(self, broker_id,
                       is_maintenance ? EVACUATION_MAINTENANCE : EVACUATION_LEADERS_ONLY) ||
        begins_maintenance) {
        controller_audit(controller, self->call, "began the evacuation of broker %" PRId32 "%s",
                         broker_id, is_maintenance ? " for maintenance" : "");
        HASH_FOREACH(session, controller->sessions) {
            session->inherited_count = 0;
        }
    }
}

static void return_leaders(struct alteration *self, int32_t broker_id)
{
    bool ends_maintenance = set_maintenance(self, broker_id, false);
    if (set_evacuation(self, broker_id, EVACUATION_RETURNING) || ends_maintenance) {
        controller_audit(self->healing->controller, self->call,
                         "began the return of leaders to broker %" PRId32 "%s", broker_id,
                         ends_maintenance ? " after its maintenance" : "");
    }
}

static void end_maintenance(struct alteration *self, int32_t broker_id)
{
    if (evacuations_state_of(self->image, broker_id) != EVACUATION_NONE) {
        return_leaders(self, broker_id);
    } else if (set_maintenance(self, broker_id, false)) {
        controller_audit(self->healing->controller, self->call,
                         "ended the maintenance of broker %" PRId32, broker_id);
    }
}

static const struct operation {
    void (*apply)(struct alteration *self, int32_t broker_id);
    bool has_trigger; /* The trigger then decides whether the request names brokers. */
    bool has_brokers;
} operations[HEALING_BEGIN_OUTAGE] = {
    [HEALING_START] = {start_goal, true, false},
    [HEALING_CANCEL] = {cancel_goal, true, false},
    [HEALING_PAUSE] = {set_pause, false, false},
    [HEALING_RESUME] = {set_pause, false, false},
    [HEALING_BEGIN_MAINTENANCE] = {begin_maintenance, false, true},
    [HEALING_END_MAINTENANCE] = {end_maintenance, false, true},
    [HEALING_EVACUATE] = {evacuate, false, true},
    [HEALING_RETURN_LEADERS] = {return_leaders, false, true},
    [HEALING_EVACUATE_LEADERS_ONLY] = {evacuate, false, true},
};

static void check_request(struct alteration *self)
{
    const struct alter_self_healing_request *request = self->request;
    if (request->operation < 0 || request->operation >= (int)ARRAY_LENGTH(operations)) {
        REFUSE(self, INVALID_REQUEST, "operation %d is unknown", request->operation);
        return;
    }
    const struct operation *operation = &operations[request->operation];
    bool has_brokers = operation->has_trigger ? healing_trigger_has_broker(request->trigger)
                                              : operation->has_brokers;
    if (operation->has_trigger &&
        (request->trigger < 0 || request->trigger >= HEALING_TRIGGER_COUNT)) {
        REFUSE(self, INVALID_REQUEST, "trigger %d is unknown", request->trigger);
    } else if (has_brokers &&
               (self->brokers.count <= 0 || self->brokers.count > REQUEST_BROKERS_MAX)) {
        REFUSE(self, INVALID_REQUEST, "the request must name 1 to %d brokers", REQUEST_BROKERS_MAX);
    } else if (!has_brokers && self->brokers.count > 0) {
        REFUSE(self, INVALID_REQUEST,
               "the request applies to the whole cluster, and must name no broker");
    } else if (request->max_bytes_per_second < 0) {
        REFUSE(self, INVALID_REQUEST, "the rate limit must not be negative");
    } else if (request->operation == HEALING_START && self->healing->state == HEALING_UNSUPPORTED) {
        REFUSE(self, UNSUPPORTED_VERSION, "self-healing is off, because %s",
               self->healing->state_reason.text);
    }
    for (int32_t i = 0; i < self->brokers.count && !is_refused(self); i++) {
        int32_t id = self->brokers.ids[i];
        /* An unregistered broker may still have replicas to rebuild or drain. */
        if (id < 0 || (image_broker(self->image, id) == NULL &&
                       (!operation->has_trigger ||
                        healing_broker_of(self->healing, id)->replica_count == 0))) {
            REFUSE(self, BROKER_ID_NOT_REGISTERED, "broker %" PRId32 " is not registered", id);
        } else if (ids_index_of(self->brokers, id) < i) {
            REFUSE(self, INVALID_REQUEST, "the request names broker %" PRId32 " twice", id);
        }
    }
}

static void check_growth(struct alteration *self)
{
    if (!is_refused(self) && self->request->operation == HEALING_START &&
        self->request->trigger == HEALING_GROW && self->healing->previous_node_id >= 0) {
        REFUSE(self, UNSUPPORTED_VERSION,
               "self-healing adds no replicas while node %" PRId32 " runs 0.13.0; upgrade it",
               self->healing->previous_node_id);
    }
}

static void answer_preview(struct alteration *self)
{
    const struct alter_self_healing_request *request = self->request;
    if (!request->validate_only || request->operation != HEALING_START || self->brokers.count > 1) {
        REFUSE(self, INVALID_REQUEST, "a preview must only validate the start of one goal");
        return;
    }
    preview_answer(self->healing, self->call,
                   (struct goal_id){(enum healing_trigger)request->trigger,
                                    self->brokers.count > 0 ? self->brokers.ids[0] : NO_BROKER});
}

static void alter_outage(struct alteration *self)
{
    struct err_text text;
    enum kafka_error error = planned_outages_alter(self->healing, self->call, self->records, &text);
    if (error != KAFKA_NONE) {
        alter_self_healing_reject(self->call, error, arena_strdup(self->call->arena, text.text));
    }
}

static void alter_healing(struct alteration *self)
{
    const struct alter_self_healing_request *request = self->request;
    healing_observe(self->healing);
    check_request(self);
    check_growth(self);
    for (int32_t i = 0; i < MAX(self->brokers.count, 1) && !is_refused(self); i++) {
        operations[request->operation].apply(self, self->brokers.count > 0 ? self->brokers.ids[i]
                                                                           : NO_BROKER);
    }
    if (request->operation == HEALING_START && !is_refused(self)) {
        if (!self->only_changes_rate) {
            rows_forget_cancellations(self->image, (enum healing_trigger)request->trigger,
                                      self->brokers, self->records);
            self->healing->plan.is_outdated |= !request->validate_only;
        }
        if (request->trigger == HEALING_DRAIN) {
            check_drain(self);
        }
    }
    if (request->preview_id != 0 && !is_refused(self)) {
        answer_preview(self);
    }
}

void alter_self_healing_handle(struct controller *controller, struct api_call *call,
                               struct record_list *records)
{
    const struct alter_self_healing_request *request = call->request;
    if (controller->healing == NULL) {
        alter_self_healing_reject(call, KAFKA_UNSUPPORTED_VERSION, "self-healing is not running");
        return;
    }
    struct alteration self = {.healing = controller->healing,
                              .image = controller->image,
                              .call = call,
                              .request = request,
                              .brokers = {request->broker_ids.items, request->broker_ids.count},
                              .records = records};
    if (planned_outages_handles(request->operation)) {
        alter_outage(&self);
    } else {
        alter_healing(&self);
    }
    if (is_refused(&self) || request->validate_only || records->count == 0) {
        record_list_truncate(records, 0);
        audit_discard(&controller->audit);
    }
}
