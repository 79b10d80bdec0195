using Torc.Sql.Sqlite;
using Torc.Sql.Tables;

namespace Torc.Sql.Running;

/// <summary>The state of the running statement. A paused result restores it when it resumes.</summary>
/// <param name="NowMicros">The value of now().</param>
internal sealed record StatementContext(Budget Budget, long NowMicros)
{
    /// <summary>Null until the statement needs SQLite.</summary>
    public Database? Database { get; set; }
}
