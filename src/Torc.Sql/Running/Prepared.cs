using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>A statement whose types are known, before it has values.</summary>
/// <param name="Statement">Null: the text was empty.</param>
/// <param name="Columns">Null: it returns no rows.</param>
internal sealed record Prepared(Statement? Statement, SqlType[] Parameters, ResultColumn[]? Columns);
