namespace Torc.Search.Aggregates.Expressions;

/// <summary>Resolves the property and parameter names in an aggregation expression.</summary>
internal interface IExpressionScope
{
    /// <summary>
    /// Whether a row may lack a property, in which case a comparison with it is false. Otherwise a missing property is
    /// an error.
    /// </summary>
    bool AllowsMissing { get; }

    /// <summary>Returns the index of a property in a row, or a negative number if there is no such property.</summary>
    int SlotOf(string name);

    /// <summary>Returns the value of a parameter from <c>PARAMS</c>, or null if it is not defined.</summary>
    byte[]? Parameter(string name);
}
