#include "console/core/feature.h"

const struct feature feature_clients = {
    .name = "clients",
};
