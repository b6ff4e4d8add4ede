#include "console/core/feature.h"

static const struct feature *const no_features[] = {nullptr};
static const struct feature *const *installed = no_features;

void feature_install(const struct feature *const list[])
{
    installed = list;
}

const struct feature *const *feature_all()
{
    return installed;
}
