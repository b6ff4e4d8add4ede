#include "console/core/poller/services.h"

#include "common/base/mem.h"
#include "console/core/feature.h"
#include "console/core/poller/responses/polling.h"

/* A list. */
struct services {
    const struct service_ops *ops;
    void *poller;
    struct services *next;
};

unsigned services_parts()
{
    unsigned parts = 0;
    FEATURES_EACH(polling, polling) {
        parts |= polling->service != nullptr ? 1U << polling->service->part : 0;
    }
    return parts;
}

bool services_are_configured(const struct settings *s, const char *subject, struct err_text *text)
{
    FEATURES_EACH(polling, polling) {
        if (polling->service != nullptr && polling->service->is_configured(s, subject, text)) {
            return true;
        }
    }
    return false;
}

struct services *services_open(const struct service_options *options)
{
    struct services *all = nullptr;
    FEATURES_EACH(polling, polling) {
        if (polling->service != nullptr) {
            all = MEM_NEW(struct services, polling->service, polling->service->open(options), all);
        }
    }
    return all;
}

void services_close(struct services *all)
{
    while (all != nullptr) {
        struct services *next = all->next;
        all->ops->close(all->poller);
        mem_free(all);
        all = next;
    }
}

void services_start(struct services *all, const struct poll_scope *scope)
{
    for (struct services *s = all; s != nullptr; s = s->next) {
        s->ops->start(s->poller, scope);
    }
}

bool services_are_loading(const struct services *all)
{
    for (const struct services *s = all; s != nullptr; s = s->next) {
        if (s->ops->is_loading(s->poller)) {
            return true;
        }
    }
    return false;
}

void services_apply(const struct services *all, struct model *draft, bool is_final)
{
    draft->awaits_services = false;
    for (const struct services *s = all; s != nullptr; s = s->next) {
        s->ops->apply(s->poller, draft, is_final);
    }
}
