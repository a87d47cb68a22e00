//! Evaluation of FEEL expressions, for connectors and for people who try them out.

use skep_gateway::commands;
use skep_protocol::values;

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{Document, Key, answers, requests};

requests! {
    /// What to evaluate.
    ExpressionToEvaluate {
        /// FEEL after a `=`; any other text is its own result.
        expression: String,
        variables: Document,
        tenant_id: Option<String>,
        /// A process instance or element instance whose variables are used, too.
        scope_key: Option<Key>,
    }
}

answers! {
    /// An evaluated expression.
    EvaluatedExpression {
        expression: String,
        /// Any JSON.
        result: Document,
        warnings: Vec<ExpressionWarning>,
        /// Secrets that the expression refers to; the result has the references.
        referenced_secrets: Vec<ReferencedSecret>,
    }
    /// Why a part of the result is null.
    ExpressionWarning { message: String }
    /// A secret, whose value `POST /v2/secrets/resolve` gives.
    ReferencedSecret { store_id: &'static str, secret_name: String }
}

/// Evaluates an expression.
pub async fn evaluate(
    asked: Asked,
    sent: ExpressionToEvaluate,
) -> Result<Json<EvaluatedExpression>, Problem> {
    let terms = match sent.tenant_id.as_deref().unwrap_or_default() {
        // A scope has a tenant of its own.
        "" if sent.scope_key.is_some_and(|key| key.0 != 0) => asked.terms(),
        id => asked.terms().in_tenant(asked.enter_tenant(Some(id))?),
    };
    if sent.expression.is_empty() {
        return Err(Problem::invalid_argument("No expression provided."));
    }
    let expression = values::Expression {
        expression: sent.expression,
        variables: sent.variables.text(),
        scope_key: sent.scope_key.map_or(0, |key| key.0),
        ..values::Expression::default()
    };
    let evaluated = commands::expressions::evaluate(&asked.gateway, expression, terms).await?;
    let warnings = evaluated.warnings.into_iter();
    let secrets = evaluated.referenced_secrets.into_iter();
    Ok(Json(EvaluatedExpression {
        expression: evaluated.expression,
        result: Document::of(evaluated.result),
        warnings: warnings
            .map(|message| ExpressionWarning { message })
            .collect(),
        referenced_secrets: secrets
            .map(|secret_name| ReferencedSecret {
                store_id: "default",
                secret_name,
            })
            .collect(),
    }))
}
