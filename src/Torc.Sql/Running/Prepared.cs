using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>A prepared statement. Its parameter and column types are known, but no values are bound yet.</summary>
/// <param name="Statement">The parsed statement, or null if the text was empty.</param>
/// <param name="Columns">The result columns, or null if the statement returns no rows.</param>
internal sealed record Prepared(Statement? Statement, SqlType[] Parameters, ResultColumn[]? Columns);
