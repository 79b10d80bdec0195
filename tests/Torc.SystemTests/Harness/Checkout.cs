using System.Reflection;

namespace Torc.SystemTests.Harness;

/// <summary>The source tree that these tests were built from.</summary>
internal static class Checkout
{
    internal static string Root { get; } = typeof(Checkout).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(static data => data.Key == "Checkout").Value!;

    /// <summary>Returns the full path for a path relative to the repository root.</summary>
    internal static string Sub(string path) => Path.Combine(Root, path);
}
