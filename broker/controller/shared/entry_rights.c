#include "broker/controller/shared/entry_rights.h"

#include "common/acl/acl.h"

static enum kafka_error authorize(const struct api_call *call, enum acl_operation operation,
                                  const struct stored_shared_part_object *object, bool is_required)
{
    if (call->authorize == nullptr) {
        return KAFKA_NONE;
    }
    struct wire_str name = object->resource_type == ACL_CLUSTER ? ACL_CLUSTER_NAME : object->name;
    return call->authorize(call->client, (int)operation, object->resource_type, &name, is_required);
}

static bool is_allowed(const struct api_call *call, enum acl_operation operation,
                       const struct stored_shared_part_object *object)
{
    return authorize(call, operation, object, false) == KAFKA_NONE;
}

static const struct stored_shared_part_object cluster = {.resource_type = ACL_CLUSTER};

static const char *describe_object(const struct stored_shared_part_object *object, bool is_sent,
                                   struct arena *arena)
{
    const char *type = acl_resource_type_name(object->resource_type);
    if (object->resource_type == ACL_CLUSTER) {
        return "the cluster";
    }
    return is_sent ? arena_printf(arena, "%s:%.249s", type, wire_str_dup(arena, object->name))
                   : arena_printf(arena, "a resource of type %s", type);
}

static enum kafka_error check_change(const struct api_call *call,
                                     const struct stored_shared_part_object *object, bool is_sent,
                                     struct err_text *why)
{
    for (enum acl_operation operation = ACL_READ; operation < ACL_OPERATIONS; operation++) {
        if ((object->operations & 1 << operation) == 0) {
            continue;
        }
        bool is_waived = object->resource_type == ACL_TOPIC &&
                         (operation == ACL_CREATE || operation == ACL_DELETE) &&
                         is_allowed(call, operation, &cluster);
        enum kafka_error error = is_waived ? KAFKA_NONE : authorize(call, operation, object, true);
        if (error != KAFKA_NONE) {
            return ERR_FAIL(why, error, "the change needs %s on %s",
                            acl_operation_name((int)operation),
                            describe_object(object, is_sent, call->arena));
        }
    }
    return KAFKA_NONE;
}

/* The rule is that of enum shared_kind. */
static enum kafka_error check_mute_or_note(const struct api_call *call,
                                           const struct stored_shared_part_object *object,
                                           struct err_text *why)
{
    bool is_topic = object->resource_type == ACL_TOPIC;
    bool is_group = object->resource_type == ACL_GROUP;
    if ((is_allowed(call, ACL_ALTER, &cluster) && is_allowed(call, ACL_DESCRIBE, object)) ||
        (is_topic && is_allowed(call, ACL_WRITE, object))) {
        return KAFKA_NONE;
    }
    enum kafka_error error = authorize(call, is_group ? ACL_READ : ACL_ALTER, object, true);
    return error == KAFKA_NONE
               ? KAFKA_NONE
               : ERR_FAIL(why, error, "a shared mute or note needs %sAlter on the cluster",
                          is_topic   ? "Write or Alter on the topic, or "
                          : is_group ? "Read on the group, or "
                                     : "");
}

static enum kafka_error check_object(const struct rights_check *check, int kind,
                                     const struct stored_shared_part_object *object, bool is_sent)
{
    return kind == SHARED_CHANGE ? check_change(check->call, object, is_sent, check->why)
                                 : check_mute_or_note(check->call, object, check->why);
}

enum kafka_error entry_rights_check_sent(struct rights_check *check, int kind,
                                         const struct stored_shared_part *content)
{
    while (check->next_object < content->objects.count && task_may_continue(check->controller, 0)) {
        RETURN_IF_ERROR(
            check_object(check, kind, &content->objects.items[check->next_object++], true));
    }
    return KAFKA_NONE;
}

static enum kafka_error check_unreadable(const struct rights_check *check)
{
    enum kafka_error error = authorize(check->call, ACL_ALTER, &cluster, true);
    return error == KAFKA_NONE
               ? KAFKA_NONE
               : ERR_FAIL(check->why, error, "an unreadable entry needs Alter on the cluster");
}

enum kafka_error entry_rights_check_stored(struct rights_check *check, const char *id,
                                           const struct stored_shared_entry *entry)
{
    if (entry == nullptr) {
        return check_unreadable(check);
    }
    struct controller *controller = check->controller;
    while (check->next_part < entry->object_part_count && task_may_continue(controller, 0)) {
        LOCAL_ARENA(arena);
        struct stored_shared_part part;
        if (!shared_rows_read_part(controller->image, id, check->next_part++, &arena, &part)) {
            RETURN_IF_ERROR(check_unreadable(check));
            continue;
        }
        task_count_items(controller, part.objects.count);
        FOR_EACH_ITEM(object, part.objects) {
            RETURN_IF_ERROR(check_object(check, entry->kind, object, false));
        }
    }
    return KAFKA_NONE;
}
