-- Version 1 of the tables for rows that are set aside. A released migration never changes.
-- They have a version of their own, because earlier releases refuse another `schema_version`.

CREATE TABLE set_aside_version (
    version integer PRIMARY KEY,
    applied_at timestamptz NOT NULL DEFAULT now()
);

-- Only the owner can add it. Without it, the contents of tables are not verified.
DO $$ BEGIN
    ALTER TABLE exporter_position ADD COLUMN IF NOT EXISTS witnesses bigint[];
EXCEPTION WHEN insufficient_privilege THEN NULL;
END $$;

CREATE TABLE set_aside (
    partition_id integer,
    set_aside_id bigint,
    created_at timestamptz NOT NULL DEFAULT now(),
    timeline text NOT NULL,
    position bigint NOT NULL,
    epochs bigint[] NOT NULL,
    is_unrelated boolean NOT NULL,
    PRIMARY KEY (partition_id, set_aside_id)
);

CREATE TABLE set_aside_process_definition AS SELECT 0::bigint AS set_aside_id,
    process_definition_key, name, resource_name, version, version_tag, process_definition_id,
    tenant_id, has_start_form, state, is_latest_version, is_deleted, resource, position,
    partition_id, is_reduced
    FROM process_definition WITH NO DATA;
ALTER TABLE set_aside_process_definition
    ADD PRIMARY KEY (process_definition_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_process_definition (partition_id, set_aside_id);

CREATE TABLE set_aside_decision_requirements AS SELECT 0::bigint AS set_aside_id,
    decision_requirements_key, decision_requirements_id, decision_requirements_name, resource_name,
    version, tenant_id, resource, position, partition_id, is_reduced
    FROM decision_requirements WITH NO DATA;
ALTER TABLE set_aside_decision_requirements
    ADD PRIMARY KEY (decision_requirements_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_decision_requirements (partition_id, set_aside_id);

CREATE TABLE set_aside_decision_definition AS SELECT 0::bigint AS set_aside_id,
    decision_definition_key, decision_definition_id, name, version, decision_requirements_id,
    decision_requirements_key, decision_requirements_name, decision_requirements_version, tenant_id,
    is_latest_version, is_deleted, position, partition_id, is_reduced
    FROM decision_definition WITH NO DATA;
ALTER TABLE set_aside_decision_definition
    ADD PRIMARY KEY (decision_definition_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_decision_definition (partition_id, set_aside_id);

CREATE TABLE set_aside_process_instance AS SELECT 0::bigint AS set_aside_id,
    process_instance_key, process_definition_id, process_definition_name,
    process_definition_version, process_definition_version_tag, process_definition_key,
    parent_process_instance_key, parent_element_instance_key, root_process_instance_key, start_date,
    end_date, suspended_date, state, has_incident, tenant_id, tags, business_id, position,
    partition_id, is_reduced
    FROM process_instance WITH NO DATA;
ALTER TABLE set_aside_process_instance
    ADD PRIMARY KEY (process_instance_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_process_instance (partition_id, set_aside_id);
CREATE INDEX ON set_aside_process_instance (partition_id, end_date);

CREATE TABLE set_aside_element_instance AS SELECT 0::bigint AS set_aside_id,
    element_instance_key, process_instance_key, root_process_instance_key, process_definition_key,
    process_definition_id, element_id, element_name, type, state, start_date, end_date,
    has_incident, incident_key, tenant_id, element_instance_scope_key, position, partition_id,
    is_reduced
    FROM element_instance WITH NO DATA;
ALTER TABLE set_aside_element_instance
    ADD PRIMARY KEY (element_instance_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_element_instance (partition_id, set_aside_id);
CREATE INDEX ON set_aside_element_instance (process_instance_key);

CREATE TABLE set_aside_variable AS SELECT 0::bigint AS set_aside_id,
    variable_key, name, value, scope_key, process_instance_key, root_process_instance_key,
    process_definition_id, tenant_id, set_at, is_hidden, position, partition_id, is_reduced
    FROM variable WITH NO DATA;
ALTER TABLE set_aside_variable ADD PRIMARY KEY (variable_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_variable (partition_id, set_aside_id);
CREATE INDEX ON set_aside_variable (process_instance_key);

CREATE TABLE set_aside_job AS SELECT 0::bigint AS set_aside_id,
    job_key, type, worker, state, kind, listener_event_type, retries, is_denied, denied_reason,
    has_failed_with_retries_left, error_code, error_message, custom_headers, deadline, end_time,
    process_definition_id, process_definition_key, process_instance_key, root_process_instance_key,
    element_id, element_instance_key, tenant_id, creation_time, last_update_time, priority,
    business_id, position, partition_id, is_reduced
    FROM job WITH NO DATA;
ALTER TABLE set_aside_job ADD PRIMARY KEY (job_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_job (partition_id, set_aside_id);
CREATE INDEX ON set_aside_job (process_instance_key);

CREATE TABLE set_aside_incident AS SELECT 0::bigint AS set_aside_id,
    incident_key, process_definition_key, process_definition_id, process_instance_key,
    root_process_instance_key, error_type, error_message, cause, element_id, element_instance_key,
    creation_time, state, job_key, tenant_id, position, partition_id, is_reduced
    FROM incident WITH NO DATA;
ALTER TABLE set_aside_incident ADD PRIMARY KEY (incident_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_incident (partition_id, set_aside_id);
CREATE INDEX ON set_aside_incident (process_instance_key);

CREATE TABLE set_aside_user_task AS SELECT 0::bigint AS set_aside_id,
    user_task_key, name, state, assignee, element_id, candidate_groups, candidate_users,
    process_definition_id, creation_date, completion_date, follow_up_date, due_date, tenant_id,
    external_form_reference, process_definition_version, custom_headers, priority,
    element_instance_key, process_name, process_definition_key, process_instance_key,
    root_process_instance_key, form_key, tags, business_id, position, partition_id, is_reduced
    FROM user_task WITH NO DATA;
ALTER TABLE set_aside_user_task ADD PRIMARY KEY (user_task_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_user_task (partition_id, set_aside_id);
CREATE INDEX ON set_aside_user_task (process_instance_key);

CREATE TABLE set_aside_decision_instance AS SELECT 0::bigint AS set_aside_id,
    row_key, decision_evaluation_instance_key, decision_evaluation_key, state, evaluation_date,
    evaluation_failure, decision_definition_key, decision_definition_id, decision_definition_name,
    decision_definition_version, decision_definition_type, root_decision_definition_key,
    decision_requirements_key, result, process_definition_key, process_instance_key,
    root_process_instance_key, element_instance_key, tenant_id, business_id, evaluated_inputs,
    matched_rules, position, partition_id, is_reduced
    FROM decision_instance WITH NO DATA;
ALTER TABLE set_aside_decision_instance ADD PRIMARY KEY (row_key, partition_id, set_aside_id);
CREATE INDEX ON set_aside_decision_instance (partition_id, set_aside_id);
CREATE INDEX ON set_aside_decision_instance (process_instance_key);
CREATE INDEX ON set_aside_decision_instance (decision_evaluation_key);
CREATE INDEX ON set_aside_decision_instance (partition_id, evaluation_date)
    WHERE process_instance_key IS NULL;
