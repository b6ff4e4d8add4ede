#include "broker/controller/group_config_limit.h"

#include "broker/memory/budget.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/kafka_error.h"

static bool needs_reserve(const struct group_config_limit *self)
{
    return self->use.all > shared_limits[LIMIT_GROUP_CONFIGS].fixed_size;
}

enum kafka_error group_config_limit_admit(struct group_config_limit *self,
                                          const struct controller *controller,
                                          const struct api_call *call, int64_t bytes,
                                          struct err_text *text)
{
    const struct image *image = controller->image;
    struct shared_limit limit = shared_limit_of(LIMIT_GROUP_CONFIGS, 0);
    if (self->principal == NULL) {
        const char *name = call->client_principal != NULL ? call->client_principal : "this node";
        self->principal = strcmp(name, "User:ANONYMOUS") == 0 ? call->principal : name;
        self->use.all = (int64_t)image_group_config_bytes(image);
        self->use.reserve_left = limit.reserve;
        FOR_EACH_ROW(row, image, STORED_GROUP_CONFIG_RESERVE, "") {
            self->use.reserve_left -= row->number;
            if (strcmp(row->key, self->principal) == 0) {
                self->use.own = self->stored_bytes = row->number;
            }
        }
    }
    if (self->stored_bytes == 0 && stored_table_room(image, STORED_GROUP_CONFIG_RESERVE) == 0) {
        limit.allowance = 0;
    }
    if (!memory_limit_admits(controller->env, limit, self->use, bytes)) {
        return ERR_FAIL(
            text, KAFKA_POLICY_VIOLATION,
            "the configs of all groups have reached their limit, and the reserve has no "
            "more for %.100s; delete those of groups that are no longer used",
            self->principal);
    }
    self->use.all += bytes;
    int64_t own = needs_reserve(self) ? MAX(self->use.own + bytes, 0) : 0;
    self->use.reserve_left -= own - self->use.own;
    self->use.own = own;
    return 0;
}

void group_config_limit_store(struct group_config_limit *self, const struct image *image,
                              struct record_list *records)
{
    if (self->principal != NULL && !needs_reserve(self)) {
        /* A large request leaves the remaining rows to the next one. */
        FOR_EACH_ROW(row, image, STORED_GROUP_CONFIG_RESERVE, "") {
            stored_table_delete(records, STORED_GROUP_CONFIG_RESERVE, row->key);
            if (records->count >= CONTROLLER_RECORDS_PER_CALL_MAX) {
                break;
            }
        }
    } else if (self->use.own != self->stored_bytes && self->use.own > 0) {
        stored_table_put_number(records, STORED_GROUP_CONFIG_RESERVE, self->principal,
                                self->use.own);
    } else if (self->use.own != self->stored_bytes) {
        stored_table_delete(records, STORED_GROUP_CONFIG_RESERVE, self->principal);
    }
    *self = (struct group_config_limit){0};
}
