using System.Collections.Frozen;
using System.Reflection;
using System.Security.Cryptography;
using Microsoft.Net.Http.Headers;

namespace Torc.Services.Dashboard;

/// <summary>
/// Serves the dashboard's static files, which are embedded from the <c>Page</c> folder and loaded on first use. They
/// contain no cluster data, so they need no authentication.
/// </summary>
internal static class DashboardPage
{
    /// <summary>
    /// The Content-Security-Policy. It allows only same-origin resources, and forbids inline scripts and styles, HTML
    /// built from strings, and framing.
    /// </summary>
    internal const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; "
        + "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    internal const string Index = "index.html";
    private const string Prefix = "dashboard/";

    private static readonly Lazy<FrozenDictionary<string, (byte[] Bytes, EntityTagHeaderValue Tag)>> Files =
        new(() => Assembly.GetExecutingAssembly().GetManifestResourceNames()
        .Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal)).ToFrozenDictionary(static name => name[Prefix.Length..], Read));

    /// <summary>Whether the request explicitly accepts HTML, as browsers do and curl does not.</summary>
    internal static bool AcceptsHtml(HttpRequest request) => request.Headers.Accept.ToString().Contains("text/html", StringComparison.OrdinalIgnoreCase);

    internal static IResult Serve(string name, HttpResponse response)
    {
        if (!Files.Value.TryGetValue(name, out (byte[] Bytes, EntityTagHeaderValue Tag) file))
            return TypedResults.Text("no such dashboard file; the dashboard is at /\n",
                statusCode: StatusCodes.Status404NotFound);
        response.Headers.ContentSecurityPolicy = Policy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.CacheControl = "no-cache";
        response.Headers["Referrer-Policy"] = "same-origin";
        string type = Path.GetExtension(name) switch
        {
            ".html" => "text/html",
            ".css" => "text/css",
            ".svg" => "image/svg+xml",
            _ => "text/javascript",
        };
        return TypedResults.Bytes(file.Bytes, $"{type}; charset=utf-8", entityTag: file.Tag);
    }

    private static (byte[], EntityTagHeaderValue) Read(string name)
    {
        using Stream stream = Assembly.GetExecutingAssembly().GetManifestResourceStream(name)!;
        byte[] bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return (bytes, new EntityTagHeaderValue($"\"{Convert.ToHexStringLower(SHA256.HashData(bytes), 0, 8)}\""));
    }
}
