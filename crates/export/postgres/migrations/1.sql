-- Version 1 of the schema. A released migration never changes.
-- No text is indexed: a B-tree refuses entries of more than about 2,700 bytes.

CREATE TABLE schema_version (
    version integer PRIMARY KEY,
    applied_at timestamptz NOT NULL DEFAULT now()
);

CREATE TABLE exporter_position (
    partition_id integer PRIMARY KEY,
    cluster_name text NOT NULL,
    timeline text NOT NULL,
    position bigint NOT NULL,
    pass text,
    updated_at timestamptz NOT NULL,
    earlier_timelines text[] NOT NULL,
    branch_positions bigint[] NOT NULL,
    epochs bigint[] NOT NULL,
    partition_count integer NOT NULL
);

CREATE TABLE process_definition (
    process_definition_key bigint,
    name text,
    resource_name text,
    version bigint,
    version_tag text,
    process_definition_id text,
    tenant_id text,
    has_start_form boolean,
    state text,
    is_latest_version boolean,
    is_deleted boolean,
    resource text,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (process_definition_key)
);

CREATE TABLE decision_requirements (
    decision_requirements_key bigint,
    decision_requirements_id text,
    decision_requirements_name text,
    resource_name text,
    version bigint,
    tenant_id text,
    resource text,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (decision_requirements_key)
);

CREATE TABLE decision_definition (
    decision_definition_key bigint,
    decision_definition_id text,
    name text,
    version bigint,
    decision_requirements_id text,
    decision_requirements_key bigint,
    decision_requirements_name text,
    decision_requirements_version bigint,
    tenant_id text,
    is_latest_version boolean,
    is_deleted boolean,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (decision_definition_key)
);

CREATE TABLE process_instance (
    process_instance_key bigint,
    process_definition_id text,
    process_definition_name text,
    process_definition_version bigint,
    process_definition_version_tag text,
    process_definition_key bigint,
    parent_process_instance_key bigint,
    parent_element_instance_key bigint,
    root_process_instance_key bigint,
    start_date timestamptz,
    end_date timestamptz,
    suspended_date timestamptz,
    state text,
    has_incident boolean,
    tenant_id text,
    tags jsonb,
    business_id text,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (process_instance_key)
);
CREATE INDEX ON process_instance (partition_id, end_date, process_instance_key)
    WHERE end_date IS NOT NULL;

CREATE TABLE element_instance (
    element_instance_key bigint,
    process_instance_key bigint,
    root_process_instance_key bigint,
    process_definition_key bigint,
    process_definition_id text,
    element_id text,
    element_name text,
    type text,
    state text,
    start_date timestamptz,
    end_date timestamptz,
    has_incident boolean,
    incident_key bigint,
    tenant_id text,
    element_instance_scope_key bigint,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (element_instance_key)
);
CREATE INDEX ON element_instance (process_instance_key);

CREATE TABLE variable (
    variable_key bigint,
    name text,
    value jsonb,
    scope_key bigint,
    process_instance_key bigint,
    root_process_instance_key bigint,
    process_definition_id text,
    tenant_id text,
    set_at timestamptz,
    is_hidden boolean,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (variable_key)
);
CREATE INDEX ON variable (process_instance_key);

CREATE TABLE job (
    job_key bigint,
    type text,
    worker text,
    state text,
    kind text,
    listener_event_type text,
    retries bigint,
    is_denied boolean,
    denied_reason text,
    has_failed_with_retries_left boolean,
    error_code text,
    error_message text,
    custom_headers jsonb,
    deadline timestamptz,
    end_time timestamptz,
    process_definition_id text,
    process_definition_key bigint,
    process_instance_key bigint,
    root_process_instance_key bigint,
    element_id text,
    element_instance_key bigint,
    tenant_id text,
    creation_time timestamptz,
    last_update_time timestamptz,
    priority bigint,
    business_id text,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (job_key)
);
CREATE INDEX ON job (process_instance_key);

CREATE TABLE incident (
    incident_key bigint,
    process_definition_key bigint,
    process_definition_id text,
    process_instance_key bigint,
    root_process_instance_key bigint,
    error_type text,
    error_message text,
    cause text,
    element_id text,
    element_instance_key bigint,
    creation_time timestamptz,
    state text,
    job_key bigint,
    tenant_id text,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (incident_key)
);
CREATE INDEX ON incident (process_instance_key);

CREATE TABLE user_task (
    user_task_key bigint,
    name text,
    state text,
    assignee text,
    element_id text,
    candidate_groups jsonb,
    candidate_users jsonb,
    process_definition_id text,
    creation_date timestamptz,
    completion_date timestamptz,
    follow_up_date timestamptz,
    due_date timestamptz,
    tenant_id text,
    external_form_reference text,
    process_definition_version bigint,
    custom_headers jsonb,
    priority bigint,
    element_instance_key bigint,
    process_name text,
    process_definition_key bigint,
    process_instance_key bigint,
    root_process_instance_key bigint,
    form_key bigint,
    tags jsonb,
    business_id text,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (user_task_key)
);
CREATE INDEX ON user_task (process_instance_key);

CREATE TABLE decision_instance (
    row_key bigint,
    decision_evaluation_instance_key text,
    decision_evaluation_key bigint,
    state text,
    evaluation_date timestamptz,
    evaluation_failure text,
    decision_definition_key bigint,
    decision_definition_id text,
    decision_definition_name text,
    decision_definition_version bigint,
    decision_definition_type text,
    root_decision_definition_key bigint,
    decision_requirements_key bigint,
    result jsonb,
    process_definition_key bigint,
    process_instance_key bigint,
    root_process_instance_key bigint,
    element_instance_key bigint,
    tenant_id text,
    business_id text,
    evaluated_inputs jsonb,
    matched_rules jsonb,
    position bigint NOT NULL,
    partition_id integer NOT NULL,
    is_reduced boolean NOT NULL,
    resync_mark text,
    PRIMARY KEY (row_key, partition_id)
);
CREATE INDEX ON decision_instance (process_instance_key);
CREATE INDEX ON decision_instance (decision_evaluation_key);
CREATE INDEX ON decision_instance (partition_id, evaluation_date)
    WHERE process_instance_key IS NULL;
