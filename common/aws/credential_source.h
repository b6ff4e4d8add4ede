/* The sources of AWS credentials that the settings do not give, in the order of the search. */
#pragma once

enum aws_credential_source {
    AWS_CREDENTIALS_ANY,
    AWS_CREDENTIALS_ENVIRONMENT,
    AWS_CREDENTIALS_WEB_IDENTITY,
    AWS_CREDENTIALS_PROFILE,
    AWS_CREDENTIALS_CONTAINER,
    AWS_CREDENTIALS_INSTANCE,
    AWS_CREDENTIAL_SOURCES
};
