using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Xml.Linq;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Torc.Tests.Services.Backups;

/// <summary>
/// A fake S3 server with one bucket, on loopback. It supports the four S3 requests that Torc makes and the STS request
/// for a web identity, and checks the access key, the region and the content hashes. It is as strict as any real
/// server: it requires Content-MD5 as a bucket with Object Lock does, and returns 404 for deleting a missing object as
/// Google Cloud Storage does.
/// </summary>
internal sealed class S3StandIn : IDisposable
{
    internal const string Bucket = "bucket", Region = "moon-1", AccessKey = "stand-in-id", SecretKey = "stand-in-secret";
    internal const string WebIdentityToken = "token-of-the-pod";

    private static readonly XNamespace Names = "http://s3.amazonaws.com/doc/2006-03-01/";
    private readonly WebApplication _web;

    /// <param name="pageEntries">The maximum number of entries in one page of a listing.</param>
    internal S3StandIn(int pageEntries = 1_000, X509Certificate2? certificate = null)
    {
        // Node processes that a test starts inherit this variable.
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, port =>
        {
            if (certificate is not null)
                port.UseHttps(new HttpsConnectionAdapterOptions { ServerCertificate = certificate });
        }));
        builder.WebHost.UseKestrelHttpsConfiguration();
        _web = builder.Build();
        _web.Run(context => Serve(context, pageEntries));
        _web.StartAsync().GetAwaiter().GetResult();
    }

    internal ConcurrentDictionary<string, byte[]> Objects { get; } = new();

    internal Uri Address => new(_web.Urls.Single());

    internal string LastHost { get; private set; } = "";

    /// <summary>
    /// If set, every request fails with this error. An empty code gives an HTML error page, as a proxy would send.
    /// </summary>
    internal (int Status, string Code, string Message)? Refusal { get; set; }

    /// <summary>If true, every request fails with 503.</summary>
    internal bool IsDown { get; set; }

    /// <summary>
    /// If true, every request gets an empty 404 response, as from a proxy that has no route to the bucket.
    /// </summary>
    internal bool IsUnrouted { get; set; }

    /// <summary>The number of upcoming GET responses to truncate by one byte.</summary>
    internal int RepliesToTruncate { get; set; }

    /// <summary>How far the server's clock is ahead. It refuses a request whose date is 15 minutes off.</summary>
    internal TimeSpan ClockOffset { get; set; }

    /// <summary>The ETag of every object.</summary>
    internal string? ETag { get; set; }

    /// <summary>The node settings that send backups to this server.</summary>
    internal Dictionary<string, string> Settings => new()
    {
        ["backup-destination"] = $"s3://{Bucket}/some/prefix",
        ["backup-s3-endpoint"] = _web.Urls.Single(),
        ["backup-s3-region"] = Region,
        ["backup-s3-access-key"] = AccessKey,
        ["backup-s3-secret-key"] = SecretKey,
    };

    public void Dispose() => _web.DisposeAsync().AsTask().GetAwaiter().GetResult();

    private static Task Refuse(HttpResponse response, int status, string code, string message)
    {
        response.StatusCode = status;
        response.Headers["x-amz-bucket-region"] = Region;
        var error = new XElement("Error", new XElement("Code", code), new XElement("Message", message));
        return response.WriteAsync(code.Length == 0 ? "<html><body>Bad gateway<br></body></html>" : error.ToString());
    }

    private static async Task AssumeRole(HttpContext context)
    {
        XNamespace sts = "https://sts.amazonaws.com/doc/2011-06-15/";
        IFormCollection form = await context.Request.ReadFormAsync();
        bool isValid = form["Action"] == "AssumeRoleWithWebIdentity" && form["WebIdentityToken"] == WebIdentityToken;
        context.Response.StatusCode = isValid ? 200 : 400;
        XElement reply = isValid
            ? new(sts + "AssumeRoleWithWebIdentityResponse", new XElement(sts + "AssumeRoleWithWebIdentityResult",
                new XElement(sts + "Credentials",
                    new XElement(sts + "AccessKeyId", AccessKey), new XElement(sts + "SecretAccessKey", SecretKey),
                    new XElement(sts + "SessionToken", "session"),
                        new XElement(sts + "Expiration", "2100-01-01T00:00:00Z"))))
            : new(sts + "ErrorResponse", new XElement(sts + "Error",
                new XElement(sts + "Code", "InvalidIdentityToken"), new XElement(sts + "Message", "Unknown token.")));
        await context.Response.WriteAsync(reply.ToString());
    }

    [SuppressMessage("Security", "CA5351", Justification = "The S3 protocol uses MD5.")]
    private (int Status, string Code)? Check(HttpRequest request, string bucket, string key, byte[] content)
    {
        string signature = request.Headers.Authorization.ToString();
        bool isTimely = DateTime.TryParseExact(request.Headers["x-amz-date"], "yyyyMMdd'T'HHmmss'Z'",
                CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTime signed)
            && (DateTime.UtcNow + ClockOffset - signed).Duration() < TimeSpan.FromMinutes(15);
        return IsDown ? (503, "ServiceUnavailable")
            : !signature.Contains($"Credential={AccessKey}/", StringComparison.Ordinal)
                || !signature.Contains($"/{Region}/s3/", StringComparison.Ordinal) ? (403, "InvalidAccessKeyId")
            : !isTimely ? (403, "RequestTimeTooSkewed")
            : request.Headers["x-amz-content-sha256"] != Convert.ToHexStringLower(SHA256.HashData(content))
                ? (400, "XAmzContentSHA256Mismatch")
            : request.Method == "PUT" && request.Headers.ContentMD5 != Convert.ToBase64String(MD5.HashData(content))
                ? (400, "InvalidRequest")
            : bucket != Bucket ? (404, "NoSuchBucket")
            : request.Method != "PUT" && key.Length > 0 && !Objects.ContainsKey(key) ? (404, "NoSuchKey")
            : null;
    }

    private async Task Serve(HttpContext context, int pageEntries)
    {
        HttpRequest request = context.Request;
        if (request.Method == "POST")
        {
            await AssumeRole(context);
            return;
        }
        using var content = new MemoryStream();
        await request.Body.CopyToAsync(content);
        LastHost = request.Host.Host;
        context.Response.Headers.Date = (DateTime.UtcNow + ClockOffset).ToString("R", CultureInfo.InvariantCulture);
        context.Response.Headers.ETag = ETag;
        bool isVirtualHosted = request.Host.Host.StartsWith($"{Bucket}.", StringComparison.Ordinal);
        string[] path = (isVirtualHosted ? Bucket + request.Path.Value : request.Path.Value![1..]).Split('/', 2);
        string key = path.ElementAtOrDefault(1) ?? "";
        string after = request.Query["continuation-token"].FirstOrDefault() ?? request.Query["start-after"].ToString();
        if (IsUnrouted)
            context.Response.StatusCode = 404;
        else if (Refusal is { } refusal)
            await Refuse(context.Response, refusal.Status, refusal.Code, refusal.Message);
        else if (Check(request, path[0], key, content.ToArray()) is (int status, string code))
            await Refuse(context.Response, status, code, $"Refused {request.Headers.Authorization}");
        else if (request.Method == "PUT")
            Objects[key] = content.ToArray();
        else if (request.Method == "DELETE")
            Objects.TryRemove(key, out _);
        else if (key.Length == 0)
            await Send(context.Response,
                Encoding.UTF8.GetBytes($"{List(request.Query["prefix"].ToString(), after, pageEntries)}"));
        else
            await Send(context.Response, Objects.GetValueOrDefault(key, []));
    }

    private async Task Send(HttpResponse response, byte[] bytes)
    {
        response.ContentLength = bytes.Length;
        bool breaks = RepliesToTruncate > 0;
        RepliesToTruncate -= breaks ? 1 : 0;
        await response.Body.WriteAsync(bytes.AsMemory(0, bytes.Length - (breaks ? 1 : 0)));
    }

    private XElement List(string prefix, string after, int pageEntries)
    {
        (string Name, int Bytes)[] entries = [.. Objects.Where(file => file.Key.StartsWith(prefix, StringComparison.Ordinal))
            .Select(file => (
                Name: file.Key.IndexOf('/', prefix.Length) is >= 0 and int slash ? file.Key[..(slash + 1)] : file.Key,
                file.Value.Length))
            .DistinctBy(static entry => entry.Name)
            .Where(entry => string.CompareOrdinal(entry.Name, after) > 0)
            .OrderBy(static entry => entry.Name, StringComparer.Ordinal)];
        return new XElement(Names + "ListBucketResult",
            new XElement(Names + "IsTruncated", entries.Length > pageEntries),
            entries.Length > pageEntries ? new XElement(Names + "NextContinuationToken", entries[pageEntries - 1].Name) : null,
            entries.Take(pageEntries).Select(static entry => entry.Name.EndsWith('/')
                ? new XElement(Names + "CommonPrefixes", new XElement(Names + "Prefix", entry.Name))
                : new XElement(Names + "Contents",
                    new XElement(Names + "Key", entry.Name), new XElement(Names + "Size", entry.Bytes))));
    }
}
