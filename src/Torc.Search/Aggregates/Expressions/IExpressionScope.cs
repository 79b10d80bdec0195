namespace Torc.Search.Aggregates.Expressions;

/// <summary>What the names in an expression stand for.</summary>
internal interface IExpressionScope
{
    /// <summary>Whether a property that a row lacks makes its part of the expression false. Otherwise it is an error.</summary>
    bool AllowsMissing { get; }

    /// <summary>Where rows hold a property; negative when they do not.</summary>
    int SlotOf(string name);

    /// <summary>A value of <c>PARAMS</c>.</summary>
    byte[]? Parameter(string name);
}
